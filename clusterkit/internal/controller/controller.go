// Package controller does the work of the Raft leader, and transfers the leadership.
//
//   - controller.go begins and ends a term. skip.go and fork.go prepare an old or a forked cluster first.
//   - planner.go reviews the map: placement, moves and voters. resign.go ends the term of a draining node.
//   - requests.go serves the other nodes, and precheck.go holds back their proposals while they are unsafe.
//   - departures.go ends the wait for replicas that have left an in-sync set.
//   - raftleader.go hands the leadership to another voter.
package controller

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/proposal"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// Config is what a controller needs.
type Config struct {
	*local.Node
	Ports      *transport.Ports
	Proposer   *proposal.Proposer
	Leadership *Leadership
	Degraded   *degraded.Monitor
	// Managed and ReReplicationDelay are options of the node.
	Managed            bool
	ReReplicationDelay time.Duration
}

// Controller does the work of the Raft leader: it ends expired sessions, plans the
// placement and moves copies. The decisions are pure functions in packages state
// and voters. The state machine refuses decisions that come too late.
type Controller struct {
	Config
	// ServerTimeouts may be changed before the start.
	ServerTimeouts voters.Timeouts

	serverID raft.ServerID
	// sessionManager is nil while this node is not the leader.
	sessionManager atomic.Pointer[lease.Manager]
}

// New returns the controller of a node, and lets it check what the leader proposes.
func New(config Config) *Controller {
	c := &Controller{Config: config, ServerTimeouts: voters.DefaultTimeouts, serverID: raft.ServerID(config.ServerID())}
	c.Proposer.Precheck = c.precheck
	c.Proposer.Amend = c.amendForked
	return c
}

// Sessions returns nil while this node is not the leader.
func (c *Controller) Sessions() *lease.Manager { return c.sessionManager.Load() }

const barrierTimeout = 5 * time.Second

// Run leads whenever Raft reports that this node is the leader. It always receives
// Raft's notifications promptly. It returns when the context has ended and all work has
// stopped.
func (c *Controller) Run(ctx context.Context, notify <-chan bool) {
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
func (c *Controller) lead(ctx context.Context) {
	for ctx.Err() == nil {
		if err := c.leadOnce(ctx); err != nil && ctx.Err() == nil {
			c.Log.Warn("control plane: the leader's work failed, restarting it", "error", err)
			_ = sleep.For(ctx, wait.MaxRetry)
		}
	}
}

func (c *Controller) leadOnce(ctx context.Context) error {
	// Wait until everything that earlier leaders committed is applied here, before
	// deciding anything.
	term := c.Raft().CurrentTerm()
	if err := c.Raft().Barrier(barrierTimeout).Error(); err != nil {
		return fmt.Errorf("barrier: %w", err)
	}
	if c.Raft().CurrentTerm() != term || c.Raft().State() != raft.Leader {
		return errors.New("the leader changed during the barrier")
	}
	if c.State.Map() == nil {
		bootstrap := bootstrapCommand(c.Dir)
		if bootstrap.ClusterUUID == "" {
			return fmt.Errorf("%w: the Raft log contains no cluster, and this node did not create it: restore the data directory of the node that did", fault.ErrNoCluster)
		}
		if _, err := c.Proposer.Apply(ctx, bootstrap); err != nil {
			return fmt.Errorf("create the cluster: %w", err)
		}
	}
	if err := c.skipOldProtocol(ctx); err != nil {
		return err
	}
	if err := c.raiseForkedEpochs(ctx); err != nil {
		return err
	}
	sm := lease.NewManager(term, c.Clock, c.State, c.Proposer.Apply, !c.Managed, c.Log)
	sm.Wanted = c.wantsSession
	sm.Confirm = func(ctx context.Context) error { return c.Ports.Transport.Confirm(ctx, c.Raft(), term) }
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.sessionManager.Store(sm)
	defer c.sessionManager.Store(nil)
	c.Log.Info("this node now leads the control plane", "term", term)

	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { c.plan(ctx, sm) })
	wg.Go(func() { c.spread(ctx) })
	wg.Go(func() { c.expireDepartures(ctx) })
	sm.Run(ctx)
	cancel()
	return nil
}

// Bootstrap returns the first command of the cluster that this node has created,
// or zero if it has created none.
func bootstrapCommand(d *datadir.Dir) state.Bootstrap {
	id := d.Identity()
	if !id.Founder || id.Config == nil {
		return state.Bootstrap{}
	}
	return state.Bootstrap{ClusterUUID: id.ClusterUUID, Protocol: id.Protocol, Config: *id.Config}
}

// wantsSession reports whether the process of a session responds to this node's pings, and does not
// stay out because of its links.
func (c *Controller) wantsSession(session state.Session) bool {
	n := c.Map().Node(session.Node)
	return n != nil && c.Leadership.Links.WantsSession(n.RaftID, n.Process)
}

// spread tells the followers about each change of the map immediately. They learn that
// an entry is committed only with the next one, so it adds another entry.
func (c *Controller) spread(ctx context.Context) {
	for range c.Watch(ctx) {
		// If this fails, this node is no longer the leader.
		_ = c.Raft().Barrier(barrierTimeout).Error()
	}
}
