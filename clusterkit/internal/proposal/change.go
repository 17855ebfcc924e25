package proposal

import (
	"context"
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Submit is like [Proposer.Propose], and also works before the start and after the stop.
func (p *Proposer) Submit(ctx context.Context, c state.Command) error {
	if err := p.CheckRunning(); err != nil {
		return err
	}
	_, err := p.Propose(ctx, c)
	return err
}

// Change is like [Proposer.Submit]. Its error names the operation.
func (p *Proposer) Change(ctx context.Context, operation string, c state.Command) error {
	// The leader checks this too, unless it runs the older program.
	if c, versioned := c.(state.Versioned); versioned && p.Map() != nil {
		if err := c.CheckProtocol(p.Map()); err != nil {
			return fmt.Errorf("%s: %w", operation, err)
		}
	}
	if err := p.Submit(ctx, c); err != nil {
		return fmt.Errorf("%s: %w", operation, err)
	}
	return nil
}

// ChangeNode changes one node and returns its Raft ID. A node given by its ID is the
// one that has the ID in the state machine, even if this node's map does not show it
// yet.
func (p *Proposer) ChangeNode(ctx context.Context, verb, node string, of func(id, raftID string) state.Command) (string, error) {
	id := raftnode.NodeIDOf(node)
	operation := verb + " " + id
	if id != node {
		return node, p.Change(ctx, operation, of(id, node))
	}
	if err := p.CheckRunning(); err != nil {
		return "", fmt.Errorf("%s: %w", operation, err)
	}
	ctx, cancel := Bounded(ctx)
	defer cancel()
	stale, tried := error(nil), ""
	for m := range p.Watch(ctx) {
		raftID := state.ServerID(id, "") // which no node has
		if n := m.Node(id); n != nil {
			raftID = n.RaftID
		}
		if raftID == tried {
			continue
		}
		tried = raftID
		if stale = p.Change(ctx, operation, of(id, raftID)); !errors.Is(stale, fault.ErrStale) {
			return raftID, stale
		}
	}
	if stale != nil {
		return "", stale
	}
	if p.Map() == nil {
		return "", fmt.Errorf("%s: %w: this node has no map yet", operation, fault.ErrNoLeader)
	}
	return "", fmt.Errorf("%s: %w: %w", operation, fault.ErrNoLeader, p.ended(ctx))
}

// DrainOf returns the argument of [Proposer.ChangeNode] for a drain or its end.
func DrainOf(drain bool) func(id, raftID string) state.Command {
	return func(id, raftID string) state.Command { return state.Drain{Node: id, RaftID: raftID, Drain: drain} }
}

// ended returns why a watch has ended.
func (p *Proposer) ended(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return fault.ErrStopped
}
