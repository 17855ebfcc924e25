// Package proposal takes the commands of a node to the Raft leader, in batches. proposer.go has the path,
// change.go the variants for the application's calls, and batching_batcher.go the batches.
package proposal

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// ProposeCall is the control call that takes a command to the leader.
var ProposeCall = raftnode.NewControlCall[Request, state.Result]("/propose")

// Request is the body of [ProposeCall].
type Request struct {
	Command []byte `json:"command"`
}

// Proposer sends commands to the Raft leader, which may be this node.
type Proposer struct {
	*local.Node
	Ports *transport.Ports
	// Precheck returns why this node, as the leader, does not propose the command now,
	// or nil if it does.
	Precheck func(ctx context.Context, c state.Command) error
	// Amend returns the registration that the leader proposes in place of a node's own.
	Amend func(state.Register) (state.Register, error)
	// Pending tracks waits for Raft that continue after their caller has given up.
	Pending raftnode.PendingApplies

	// removing is true while this leader checks and proposes a removal.
	removing atomic.Bool
	// requests combines the commands that this node sends to the leader. On the leader, entries combines
	// those of all nodes.
	requests, entries Batcher
}

// New returns the proposer of a node. The controller sets its Precheck and Amend.
func New(node *local.Node, ports *transport.Ports) *Proposer {
	p := &Proposer{Node: node, Ports: ports}
	p.requests = Batcher{Commit: p.sendBatch, Go: p.Pending.Run, QueueTimeout: enqueueTimeout}
	p.entries = Batcher{Commit: p.applyBatch, Go: p.Pending.Run, QueueTimeout: enqueueTimeout}
	return p
}

const (
	enqueueTimeout = time.Second
)

// Propose returns the verdict of the state machine. It retries until the context ends,
// as long as it is certain that nothing was proposed.
func (p *Proposer) Propose(ctx context.Context, c state.Command) (state.Result, error) {
	ctx, cancel := Bounded(ctx)
	defer cancel()
	for delay := wait.MinRetry; ; delay = wait.RetryBackoff.Next(delay) {
		verdict, err := p.once(ctx, c)
		if err == nil {
			err = verdict.Err()
		}
		if !errors.Is(err, fault.ErrNoLeader) {
			return verdict, err
		}
		if sleep.For(ctx, delay) != nil {
			return state.Result{}, fmt.Errorf("%w: %w", err, ctx.Err())
		}
	}
}

// Bounded adds a deadline to a context without one.
func Bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, has := ctx.Deadline(); has {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, raftnode.ProposeTimeout)
}

// once makes one attempt.
func (p *Proposer) once(ctx context.Context, c state.Command) (state.Result, error) {
	if p.Raft().State() == raft.Leader {
		return p.Accept(ctx, c)
	}
	if single, ok := c.(state.PartitionCommand); ok {
		return proposeInBatch(ctx, &p.requests, single)
	}
	return p.send(ctx, c)
}

// send sends a command to the leader. A registration does not wait for a leader that was replaced,
// because the node has no session in the meantime. It can be repeated with the same incarnation.
// Neither does a batch, because the next one waits for it.
func (p *Proposer) send(ctx context.Context, c state.Command) (state.Result, error) {
	leader, err := p.LeaderAddr()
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
		ctx, release = WhileLeads(ctx, p.Raft(), leader)
		defer release()
	}
	return ProposeCall.Call(ctx, p.Ports.Client, leader, Request{Command: encoded})
}

func (p *Proposer) sendBatch(ctx context.Context, b state.Batch) (state.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, raftnode.ProposeTimeout)
	defer cancel()
	return p.send(ctx, b)
}

// applyBatch also waits for an entry that its proposers have given up. More entries would not make Raft faster.
func (p *Proposer) applyBatch(ctx context.Context, b state.Batch) (state.Result, error) {
	return p.Apply(context.WithoutCancel(ctx), b)
}

// proposeInBatch returns the result of a command that shares a batch with concurrent ones.
func proposeInBatch(ctx context.Context, batcher *Batcher, c state.PartitionCommand) (state.Result, error) {
	batched, err := state.NewBatched(c)
	if err != nil {
		return state.Result{}, err
	}
	result, err := batcher.Propose(ctx, state.Batch{Commands: []state.Batched{batched}})
	return result.OfCommand(0), err
}

// Accept proposes a command of any node, on the leader.
func (p *Proposer) Accept(ctx context.Context, c state.Command) (state.Result, error) {
	if _, ok := c.(state.Remove); ok {
		// The check must see all earlier removals, or two could together take the majority.
		if !p.removing.CompareAndSwap(false, true) {
			return state.Result{}, fmt.Errorf("%w: the leader is busy with another removal", fault.ErrNoLeader)
		}
		defer p.removing.Store(false)
		if err := p.Barrier(ctx); err != nil {
			return state.Result{}, fmt.Errorf("%w: %s", fault.ErrNoLeader, err.Error()) // nothing was proposed
		}
	}
	if err := p.Precheck(ctx, c); err != nil {
		return state.Result{}, err
	}
	switch c := c.(type) {
	case state.Batch:
		return p.entries.Propose(ctx, c)
	case state.PartitionCommand:
		return proposeInBatch(ctx, &p.entries, c)
	case state.Register:
		amended, err := p.Amend(c)
		if err != nil {
			return state.Result{}, err
		}
		return p.commit(ctx, amended)
	}
	return p.commit(ctx, c)
}

// LeaderAddr returns the address of the Raft leader, if it is another node.
func (p *Proposer) LeaderAddr() (string, error) {
	addr, _ := p.Raft().LeaderWithID()
	switch {
	case addr == "":
		return "", fmt.Errorf("%w: none is elected", fault.ErrNoLeader)
	case p.Raft().State() == raft.Leader:
		return "", fmt.Errorf("%w: it is this node", fault.ErrNoLeader)
	}
	return string(addr), nil
}

// Apply proposes a command of the leader itself, without retries.
func (p *Proposer) Apply(ctx context.Context, c state.Command) (state.Result, error) {
	verdict, err := p.commit(ctx, c)
	if err != nil {
		return verdict, err
	}
	return verdict, verdict.Err()
}

// commit returns the verdict once the command is committed and applied
// here. Its error matches ErrNoLeader or ErrUnknown.
func (p *Proposer) commit(ctx context.Context, c state.Command) (state.Result, error) {
	encoded, err := state.Encode(c)
	if err != nil {
		return state.Result{}, err
	}
	var future raft.ApplyFuture
	if err := p.await(ctx, func() raft.Future {
		future = p.Raft().Apply(encoded, enqueueTimeout)
		return future
	}); err != nil {
		return state.Result{}, err
	}
	verdict, ok := future.Response().(state.Result)
	if !ok {
		return state.Result{}, fmt.Errorf("%w: the state machine answered %T", fault.ErrUnknown, future.Response())
	}
	return verdict, nil
}

// Barrier waits on the leader until all earlier entries are applied.
func (p *Proposer) Barrier(ctx context.Context) error {
	return p.await(ctx, func() raft.Future { return p.Raft().Barrier(enqueueTimeout) })
}

// await waits until the entry that submit appends is applied here. Its error matches
// ErrNoLeader or ErrUnknown.
func (p *Proposer) await(ctx context.Context, submit func() raft.Future) error {
	ended := make(chan error, 1)
	if !p.Pending.Run(func() { ended <- submit().Error() }) {
		return fmt.Errorf("%w: %w", fault.ErrNoLeader, fault.ErrStopped)
	}
	select {
	case err := <-ended:
		if err != nil {
			return RaftError(err)
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", fault.ErrUnknown, ctx.Err())
	}
}

// RaftError separates commands that were certainly not proposed from those that may
// have been.
func RaftError(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return fmt.Errorf("%w: %w", fault.ErrNoLeader, err)
	default:
		return fmt.Errorf("%w: %w", fault.ErrUnknown, err)
	}
}

// WhileLeads returns a context that ends when this node learns about another leader
// than the one at the address. The old leader may be cut off or paused, and a request
// to it would only end with its timeout. The caller must call the returned function.
func WhileLeads(ctx context.Context, r *raft.Raft, leader string) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	other := func(addr raft.ServerAddress) bool { return addr != "" && string(addr) != leader }
	changes := make(chan raft.Observation, 1)
	observer := raft.NewObserver(changes, false, func(o *raft.Observation) bool {
		change, ok := o.Data.(raft.LeaderObservation)
		return ok && other(change.LeaderAddr)
	})
	r.RegisterObserver(observer)
	if addr, _ := r.LeaderWithID(); other(addr) {
		cancel()
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		select {
		case <-changes:
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, func() {
		cancel()
		wg.Wait()
		r.DeregisterObserver(observer)
	}
}
