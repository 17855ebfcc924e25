package clusterkit

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/batching"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

// proposer sends commands to the Raft leader, which may be this node.
type proposer struct {
	raft   *raft.Raft
	client *raftnode.Client
	// precheck returns why this node, as the leader, does not propose the command now,
	// or nil if it does.
	precheck func(ctx context.Context, c state.Command) error
	// amend returns the registration that the leader proposes in place of a node's own.
	amend func(state.Register) (state.Register, error)
	// pending tracks waits for Raft that continue after their caller has given up.
	pending *raftnode.PendingApplies
	// removing is true while this leader checks and proposes a removal.
	removing atomic.Bool
	// state has the map of this node.
	state *state.Machine
	// requests combines the commands that this node sends to the leader. On the leader, entries combines
	// those of all nodes.
	requests, entries batching.Batcher
}

func newProposer(machine *state.Machine, pending *raftnode.PendingApplies) *proposer {
	p := &proposer{state: machine, pending: pending}
	p.requests = batching.Batcher{Commit: p.sendBatch, Go: pending.Run, QueueTimeout: enqueueTimeout}
	p.entries = batching.Batcher{Commit: p.applyBatch, Go: pending.Run, QueueTimeout: enqueueTimeout}
	return p
}

const (
	enqueueTimeout = time.Second
)

// propose returns the verdict of the state machine. It retries until the context ends,
// as long as it is certain that nothing was proposed.
func (p *proposer) propose(ctx context.Context, c state.Command) (state.Result, error) {
	ctx, cancel := bounded(ctx)
	defer cancel()
	for delay := wait.MinRetry; ; delay = min(2*delay, wait.MaxRetry) {
		verdict, err := p.once(ctx, c)
		if err == nil {
			err = verdict.Err()
		}
		if !errors.Is(err, ErrNoLeader) {
			return verdict, err
		}
		if sleep.For(ctx, delay) != nil {
			return state.Result{}, fmt.Errorf("%w: %w", err, ctx.Err())
		}
	}
}

// bounded adds a deadline to a context without one.
func bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, has := ctx.Deadline(); has {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, raftnode.ProposeTimeout)
}

// once makes one attempt.
func (p *proposer) once(ctx context.Context, c state.Command) (state.Result, error) {
	if p.raft.State() == raft.Leader {
		return p.accept(ctx, c)
	}
	if single, ok := c.(state.PartitionCommand); ok && p.mayBatch() {
		return proposeInBatch(ctx, &p.requests, single)
	}
	return p.send(ctx, c)
}

// send sends a command to the leader. A registration does not wait for a leader that was replaced,
// because the node has no session in the meantime. It can be repeated with the same incarnation.
// Neither does a batch, because the next one waits for it.
func (p *proposer) send(ctx context.Context, c state.Command) (state.Result, error) {
	leader, err := p.leader()
	if err != nil {
		return state.Result{}, err
	}
	encoded, err := state.Encode(c)
	if err != nil {
		return state.Result{}, err
	}
	switch c.(type) {
	case state.Register, state.Batch:
		var release func()
		ctx, release = whileLeads(ctx, p.raft, leader)
		defer release()
	}
	var verdict state.Result
	err = p.client.Call(ctx, leader, pathPropose, proposeRequest{Command: encoded}, &verdict)
	return verdict, err
}

func (p *proposer) sendBatch(ctx context.Context, b state.Batch) (state.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, raftnode.ProposeTimeout)
	defer cancel()
	return p.send(ctx, b)
}

// applyBatch also waits for an entry that its proposers have given up. More entries would not make Raft faster.
func (p *proposer) applyBatch(ctx context.Context, b state.Batch) (state.Result, error) {
	return p.apply(context.WithoutCancel(ctx), b)
}

// proposeInBatch returns the result of a command that shares a batch with concurrent ones.
func proposeInBatch(ctx context.Context, batcher *batching.Batcher, c state.PartitionCommand) (state.Result, error) {
	batched, err := state.NewBatched(c)
	if err != nil {
		return state.Result{}, err
	}
	result, err := batcher.Propose(ctx, state.Batch{Commands: []state.Batched{batched}})
	return result.OfCommand(0), err
}

// accept proposes a command of any node, on the leader.
func (p *proposer) accept(ctx context.Context, c state.Command) (state.Result, error) {
	if _, ok := c.(state.Remove); ok {
		// The check must see all earlier removals, or two could together take the majority.
		if !p.removing.CompareAndSwap(false, true) {
			return state.Result{}, fmt.Errorf("%w: the leader is busy with another removal", ErrNoLeader)
		}
		defer p.removing.Store(false)
		if err := p.await(ctx, func() raft.Future { return p.raft.Barrier(enqueueTimeout) }); err != nil {
			return state.Result{}, fmt.Errorf("%w: %s", ErrNoLeader, err.Error()) // nothing was proposed
		}
	}
	if err := p.precheck(ctx, c); err != nil {
		return state.Result{}, err
	}
	switch c := c.(type) {
	case state.Batch:
		return p.entries.Propose(ctx, c)
	case state.PartitionCommand:
		if p.mayBatch() {
			return proposeInBatch(ctx, &p.entries, c)
		}
	case state.Register:
		amended, err := p.amend(c)
		if err != nil {
			return state.Result{}, err
		}
		return p.commit(ctx, amended)
	}
	return p.commit(ctx, c)
}

func (p *proposer) mayBatch() bool {
	m := p.state.Map()
	return m != nil && m.Protocol >= protocol.Batches
}

// leader returns the address of the Raft leader, if it is another node.
func (p *proposer) leader() (string, error) {
	addr, _ := p.raft.LeaderWithID()
	switch {
	case addr == "":
		return "", fmt.Errorf("%w: none is elected", ErrNoLeader)
	case p.raft.State() == raft.Leader:
		return "", fmt.Errorf("%w: it is this node", ErrNoLeader)
	}
	return string(addr), nil
}

// apply proposes a command of the leader itself, without retries.
func (p *proposer) apply(ctx context.Context, c state.Command) (state.Result, error) {
	verdict, err := p.commit(ctx, c)
	if err != nil {
		return verdict, err
	}
	return verdict, verdict.Err()
}

// commit returns the verdict once the command is committed and applied
// here. Its error matches ErrNoLeader or ErrUnknown.
func (p *proposer) commit(ctx context.Context, c state.Command) (state.Result, error) {
	encoded, err := state.Encode(c)
	if err != nil {
		return state.Result{}, err
	}
	var future raft.ApplyFuture
	if err := p.await(ctx, func() raft.Future {
		future = p.raft.Apply(encoded, enqueueTimeout)
		return future
	}); err != nil {
		return state.Result{}, err
	}
	verdict, ok := future.Response().(state.Result)
	if !ok {
		return state.Result{}, fmt.Errorf("%w: the state machine answered %T", ErrUnknown, future.Response())
	}
	return verdict, nil
}

// await waits until the entry that submit appends is applied here. Its error matches
// ErrNoLeader or ErrUnknown.
func (p *proposer) await(ctx context.Context, submit func() raft.Future) error {
	ended := make(chan error, 1)
	if !p.pending.Run(func() { ended <- submit().Error() }) {
		return fmt.Errorf("%w: %w", ErrNoLeader, ErrStopped)
	}
	select {
	case err := <-ended:
		if err != nil {
			return raftError(err)
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrUnknown, ctx.Err())
	}
}

// raftError separates commands that were certainly not proposed from those that may
// have been.
func raftError(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return fmt.Errorf("%w: %w", ErrNoLeader, err)
	default:
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	}
}
