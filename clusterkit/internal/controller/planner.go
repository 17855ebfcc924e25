package controller

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// plan reviews the map after each change, and at least every [state.ReviewInterval].
func (c *Controller) plan(ctx context.Context, sm *lease.Manager) {
	review := planner{Controller: c, sessionManager: sm, servers: voters.NewWatch(c.serverID, c.ServerTimeouts)}
	maps := c.Watch(ctx)
	ticker := time.NewTicker(state.ReviewInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-maps:
		case <-ticker.C:
		}
		if err := review.once(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, fault.ErrNoLeader) {
			c.Log.Warn("control plane: review failed, retrying", "error", err)
		}
	}
}

// planner is what the controller remembers during one term.
type planner struct {
	*Controller
	sessionManager *lease.Manager
	absences       state.Absences
	shortages      state.Shortages
	evacuations    state.Evacuations
	servers        voters.Watch
	// planned is the input of the last plan.
	planned state.PlanBasis
	// settled is the last map in which no copy could be moved.
	settled *topology.Map
	// diverted is the last map in which no replica had to move because of disk space.
	diverted *topology.Map
	// nextResignation is the earliest time for another transfer of the leadership after a drain.
	nextResignation time.Duration
}

func (p *planner) once(ctx context.Context) error {
	m := p.Map()
	now := p.Clock.Now()
	return errors.Join(
		p.raiseProtocol(ctx, m),
		p.desire(ctx, now),
		p.move(ctx, now),
		p.changeServers(ctx, p.Map(), now),
	)
}

// raiseProtocol lets the cluster use the next protocol version when all nodes know it.
func (p *planner) raiseProtocol(ctx context.Context, m *topology.Map) error {
	// The map can still show the last process of this node, which ran a newer program.
	if m.Protocol >= protocol.Latest || !state.CanRaiseProtocol(m) {
		return nil
	}
	if _, err := p.Proposer.Apply(ctx, state.RaiseProtocol{Protocol: m.Protocol + 1}); err != nil {
		return fmt.Errorf("raise the protocol version: %w", err)
	}
	p.Log.Info("the cluster uses the next protocol version, so no node can return to an older program", "protocol", m.Protocol+1)
	return nil
}

func (p *planner) desire(ctx context.Context, now time.Duration) error {
	requests := p.State.PlanRequests() // first, so that the map shows the effects of all of them
	m := p.Map()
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
		if _, err := p.Proposer.Apply(ctx, state.Plan{Term: p.sessionManager.Term, Desired: changes}); err != nil {
			return fmt.Errorf("record the plan: %w", err)
		}
		p.Log.Info("placement changed", "nodes", len(nodes), "partitions", len(changes))
	}
	p.planned = basis
	return nil
}

// divert adapts the plan to the disk usage of the nodes, between two full plans.
func (p *planner) divert(ctx context.Context, m *topology.Map, nodes []placement.Node) error {
	if m == p.diverted {
		return nil
	}
	changes := state.Divert(m, nodes)
	if len(changes) == 0 {
		p.diverted = m
		return nil
	}
	if _, err := p.Proposer.Apply(ctx, state.Plan{Term: p.sessionManager.Term, Desired: changes}); err != nil {
		return fmt.Errorf("record the diversions: %w", err)
	}
	p.Log.Info("placement changed because of disk space", "partitions", len(changes))
	return nil
}

// attendance returns the nodes that placement cannot count on.
func (p *planner) attendance(m *topology.Map, now time.Duration) state.Attendance {
	set := p.Degraded.Set()
	attendance := p.absences.Observe(m, set.Absent(m), now, p.ReReplicationDelay)
	attendance.Degraded = set.Nodes()
	return attendance
}

func (p *planner) move(ctx context.Context, now time.Duration) error {
	m := p.Map()
	attendance := p.attendance(m, now)
	steps := p.shortages.Substitutes(m, now)
	if evacuations := p.evacuations.Steps(m, now); len(evacuations) > 0 && !p.Managed {
		p.Log.Info("adding temporary replicas to partitions whose last replica is stopping", "partitions", len(evacuations))
		steps = evacuations
	} else if len(steps) > 0 {
		p.Log.Info("adding temporary replicas to partitions below MinInSync", "partitions", len(steps))
	} else if m != p.settled || len(attendance.Degraded) > 0 {
		steps = state.NextMoves(m, attendance)
	}
	if len(steps) == 0 {
		if len(attendance.Awaited) == 0 { // otherwise the end of the delay may allow a step
			p.settled = m
		}
		return nil
	}
	if _, err := p.Proposer.Apply(ctx, state.Move{Term: p.sessionManager.Term, Steps: steps}); err != nil {
		return fmt.Errorf("move copies: %w", err)
	}
	return nil
}

// changeServers makes at most one change, and only after Raft has committed the
// previous one.
func (p *planner) changeServers(ctx context.Context, m *topology.Map, now time.Duration) error {
	future := p.Raft().GetConfiguration()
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
		p.Log.Info("this node was removed, transferring the Raft leadership")
		return p.Leadership.Transfer(ctx, p.Raft())
	}
	p.Log.Info("changing the Raft servers", "server", change.Id, "change", change.Kind)
	if err := change.Apply(p.Raft(), future.Index()); err != nil {
		return fmt.Errorf("%s of Raft server %s: %w", change.Kind, change.Id, err)
	}
	// Raft takes no snapshot while a change of the servers is its last entry.
	return p.Raft().Barrier(barrierTimeout).Error()
}

// caughtUp reports whether the node had nearly all entries at its last renewal.
func (p *planner) caughtUp(n topology.Node) bool {
	applied := p.sessionManager.AppliedIndex(state.Session{Node: n.ID, Incarnation: n.Incarnation})
	return applied > 0 && applied+voters.PromotionLag >= p.Raft().AppliedIndex()
}
