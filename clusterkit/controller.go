package clusterkit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/addresses"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/leadership"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/degraded"
)

// controller does the work of the Raft leader: it ends expired sessions, plans the
// placement and moves copies. The decisions are pure functions in internal/state
// and internal/voters. The state machine refuses decisions that come too late.
type controller struct {
	raft        *raft.Raft
	transport   *raftnode.Transport
	state       *state.Machine
	addressBook *addresses.Book
	proposer    *proposer
	leadership  *leadership.Leadership
	degraded    *degraded.Monitor
	clock       Clock
	log         *slog.Logger
	watch       *state.Watchers

	serverID           raft.ServerID
	managed            bool
	reReplicationDelay time.Duration
	serverTimeouts     voters.Timeouts
	// epochsAbove is [ForkOptions.EpochsAbove] of the data directory.
	epochsAbove uint64
	// bootstrapCommand returns the command that creates the cluster. It is zero unless
	// this node creates one.
	bootstrapCommand func() state.Bootstrap
	converted        func() bool
	wantsSession     func(state.Session) bool

	// sessionManager is nil while this node is not the leader.
	sessionManager atomic.Pointer[lease.Manager]
}

const barrierTimeout = 5 * time.Second

// run leads whenever Raft reports that this node is the leader. It always receives
// Raft's notifications promptly. It returns when the context has ended and all work has
// stopped.
func (c *controller) run(ctx context.Context, notify <-chan bool) {
	var wg sync.WaitGroup
	defer wg.Wait()
	stop := func() {}
	defer func() { stop() }()
	previous := make(chan struct{})
	close(previous)
	for {
		select {
		case <-ctx.Done():
			return
		case leader := <-notify:
			stop()
			if !leader {
				continue
			}
			term, cancel := context.WithCancel(ctx)
			stop = cancel
			before, done := previous, make(chan struct{})
			previous = done
			wg.Go(func() {
				defer close(done)
				<-before
				c.lead(term)
			})
		}
	}
}

// lead works until the context ends, which happens at the latest with the leadership.
// After an error it starts again like a new leader.
func (c *controller) lead(ctx context.Context) {
	for ctx.Err() == nil {
		if err := c.leadOnce(ctx); err != nil && ctx.Err() == nil {
			c.log.Warn("control plane: the leader's work failed, restarting it", "error", err)
			_ = sleep.For(ctx, wait.MaxRetry)
		}
	}
}

func (c *controller) leadOnce(ctx context.Context) error {
	// Wait until everything that earlier leaders committed is applied here, before
	// deciding anything.
	term := c.raft.CurrentTerm()
	if err := c.raft.Barrier(barrierTimeout).Error(); err != nil {
		return fmt.Errorf("barrier: %w", err)
	}
	if c.raft.CurrentTerm() != term || c.raft.State() != raft.Leader {
		return errors.New("the leader changed during the barrier")
	}
	if c.state.Map() == nil {
		bootstrap := c.bootstrapCommand()
		if bootstrap.ClusterUUID == "" {
			return fmt.Errorf("%w: the Raft log contains no cluster, and this node did not create it: restore the data directory of the node that did", ErrNoCluster)
		}
		if _, err := c.proposer.apply(ctx, bootstrap); err != nil {
			return fmt.Errorf("create the cluster: %w", err)
		}
	}
	if err := c.skipOldProtocol(ctx); err != nil {
		return err
	}
	if err := c.raiseForkedEpochs(ctx); err != nil {
		return err
	}
	sm := lease.NewManager(term, c.clock, c.state, c.proposer.apply, !c.managed, c.log)
	sm.Wanted = c.wantsSession
	sm.Confirm = func(ctx context.Context) error { return c.transport.Confirm(ctx, c.raft, term) }
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.sessionManager.Store(sm)
	defer c.sessionManager.Store(nil)
	c.log.Info("this node now leads the control plane", "term", term)

	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { c.plan(ctx, sm) })
	wg.Go(func() { c.spread(ctx) })
	wg.Go(func() { c.expireDepartures(ctx) })
	sm.Run(ctx)
	cancel()
	return nil
}

// spread tells the followers about each change of the map immediately. They learn that
// an entry is committed only with the next one, so it adds another entry.
func (c *controller) spread(ctx context.Context) {
	for range c.watch.Watch(ctx) {
		// If this fails, this node is no longer the leader.
		_ = c.raft.Barrier(barrierTimeout).Error()
	}
}

// plan reviews the map after each change, and at least every [state.ReviewInterval].
func (c *controller) plan(ctx context.Context, sm *lease.Manager) {
	review := planner{controller: c, sessionManager: sm, servers: voters.NewWatch(c.serverID, c.serverTimeouts)}
	maps := c.watch.Watch(ctx)
	ticker := time.NewTicker(state.ReviewInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-maps:
		case <-ticker.C:
		}
		if err := review.once(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, ErrNoLeader) {
			c.log.Warn("control plane: review failed, retrying", "error", err)
		}
	}
}

// planner is what the controller remembers during one term.
type planner struct {
	*controller
	sessionManager *lease.Manager
	absences       state.Absences
	shortages      state.Shortages
	evacuations    state.Evacuations
	servers        voters.Watch
	// planned is the input of the last plan.
	planned state.PlanBasis
	// settled is the last map in which no copy could be moved.
	settled *Map
	// diverted is the last map in which no replica had to move because of disk space.
	diverted *Map
	// nextResignation is the earliest time for another transfer of the leadership after a drain.
	nextResignation time.Duration
}

func (p *planner) once(ctx context.Context) error {
	m := p.state.Map()
	now := p.clock.Now()
	return errors.Join(
		p.raiseProtocol(ctx, m),
		p.desire(ctx, now),
		p.move(ctx, now),
		p.changeServers(ctx, p.state.Map(), now),
	)
}

// raiseProtocol lets the cluster use the next protocol version when all nodes know it.
func (p *planner) raiseProtocol(ctx context.Context, m *Map) error {
	// The map can still show the last process of this node, which ran a newer program.
	if m.Protocol >= protocol.Latest || !state.CanRaiseProtocol(m) {
		return nil
	}
	if _, err := p.proposer.apply(ctx, state.RaiseProtocol{Protocol: m.Protocol + 1}); err != nil {
		return fmt.Errorf("raise the protocol version: %w", err)
	}
	p.log.Info("the cluster uses the next protocol version, so no node can return to an older program", "protocol", m.Protocol+1)
	return nil
}

func (p *planner) desire(ctx context.Context, now time.Duration) error {
	requests := p.state.PlanRequests() // first, so that the map shows the effects of all of them
	m := p.state.Map()
	nodes := state.Placeable(m, p.attendance(m, now))
	basis := state.PlanBasis{Nodes: nodes, Replicas: m.Config.ReplicationFactor, Paused: m.Paused, Requests: requests}
	if basis.Equal(p.planned) {
		return p.divert(ctx, m, nodes)
	}
	changes, err := state.Replan(m, nodes)
	if err != nil {
		return fmt.Errorf("plan: %w", err)
	}
	if len(changes) > 0 {
		if _, err := p.proposer.apply(ctx, state.Plan{Term: p.sessionManager.Term, Desired: changes}); err != nil {
			return fmt.Errorf("record the plan: %w", err)
		}
		p.log.Info("placement changed", "nodes", len(nodes), "partitions", len(changes))
	}
	p.planned = basis
	return nil
}

// attendance returns the nodes that placement cannot count on.
func (p *planner) attendance(m *Map, now time.Duration) state.Attendance {
	set := p.degraded.SetForLibrary(m)
	attendance := p.absences.Observe(m, set.Absent(m), now, p.reReplicationDelay)
	attendance.Degraded = set.Nodes()
	return attendance
}

func (p *planner) move(ctx context.Context, now time.Duration) error {
	m := p.state.Map()
	attendance := p.attendance(m, now)
	steps := p.shortages.Substitutes(m, now)
	if evacuations := p.evacuations.Steps(m, now); len(evacuations) > 0 && !p.managed {
		p.log.Info("adding temporary replicas to partitions whose last replica is stopping", "partitions", len(evacuations))
		steps = evacuations
	} else if len(steps) > 0 {
		p.log.Info("adding temporary replicas to partitions below MinInSync", "partitions", len(steps))
	} else if m != p.settled || len(attendance.Degraded) > 0 {
		steps = state.NextMoves(m, attendance)
	}
	if len(steps) == 0 {
		if len(attendance.Awaited) == 0 { // otherwise the end of the delay may allow a step
			p.settled = m
		}
		return nil
	}
	if _, err := p.proposer.apply(ctx, state.Move{Term: p.sessionManager.Term, Steps: steps}); err != nil {
		return fmt.Errorf("move copies: %w", err)
	}
	return nil
}

// changeServers makes at most one change, and only after Raft has committed the
// previous one.
func (p *planner) changeServers(ctx context.Context, m *Map, now time.Duration) error {
	future := p.raft.GetConfiguration()
	servers := p.servers.Observe(future.Configuration().Servers, m, p.caughtUp, now)
	change, ok := voters.Next(servers)
	if !ok {
		return nil
	}
	if change.Kind == voters.Resignation {
		return p.resignDrained(ctx, servers)
	}
	if change.Kind == voters.Removal && change.Id == p.serverID {
		// Another leader removes this one.
		p.log.Info("this node was removed, transferring the Raft leadership")
		return p.leadership.Transfer(ctx, p.raft)
	}
	p.log.Info("changing the Raft servers", "server", change.Id, "change", change.Kind)
	if err := change.Apply(p.raft, future.Index()); err != nil {
		return fmt.Errorf("%s of Raft server %s: %w", change.Kind, change.Id, err)
	}
	// Raft takes no snapshot while a change of the servers is its last entry.
	return p.raft.Barrier(barrierTimeout).Error()
}

// caughtUp reports whether the node had nearly all entries at its last renewal.
func (p *planner) caughtUp(n Node) bool {
	applied := p.sessionManager.AppliedIndex(state.Session{Node: n.ID, Incarnation: n.Incarnation})
	return applied > 0 && applied+voters.PromotionLag >= p.raft.AppliedIndex()
}

// transferLeadershipTo transfers the Raft leadership to a voter.
func (c *controller) transferLeadershipTo(ctx context.Context, r *raft.Raft, to raft.ServerID) error {
	addr, err := c.addressBook.ServerAddr(to)
	if err != nil {
		return err
	}
	begin := func() raft.Future { return r.LeadershipTransferToServer(to, addr) }
	if err := c.leadership.Await(ctx, r, begin); err != nil {
		return fmt.Errorf("transfer the Raft leadership to %s: %w", to, err)
	}
	return nil
}
