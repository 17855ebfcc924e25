// Package insync lets the Raft leader commit many changes of in-sync sets in one entry. After a restart or
// a failover, every partition proposes such a change, and each entry costs all nodes a pass over the map.
package insync

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
)

// maxBatch limits the changes in one entry.
const maxBatch = 256

// Batcher commits one batch at a time. The changes that arrive meanwhile form the next one.
type Batcher struct {
	// Commit returns the result of a command once it is applied.
	Commit func(state.Command) (state.Result, error)
	// Go starts a goroutine, or returns false if the node is stopping.
	Go func(func()) bool
	// QueueTimeout is how long a change may wait for the batches before it.
	QueueTimeout time.Duration

	mu    sync.Mutex
	queue []*proposal
	// isCommitting is true while the goroutine of commitAll runs.
	isCommitting bool
}

type proposal struct {
	change state.ChangeInSync
	// done is closed when result and err are set.
	done   chan struct{}
	result state.Result
	err    error
}

// Propose returns the result of a change. The error matches ErrNoLeader if the change was certainly not
// proposed, and ErrUnknown otherwise.
func (b *Batcher) Propose(ctx context.Context, change state.ChangeInSync) (state.Result, error) {
	p := &proposal{change: change, done: make(chan struct{})}
	if !b.enqueue(p) {
		return state.Result{}, fmt.Errorf("%w: %w", fault.ErrNoLeader, fault.ErrStopped)
	}
	timeout := time.After(b.QueueTimeout)
	for {
		select {
		case <-p.done:
			return p.result, p.err
		case <-timeout:
			if b.withdraw(p) {
				return state.Result{}, fmt.Errorf("%w: earlier changes are not committed yet", fault.ErrNoLeader)
			}
		case <-ctx.Done():
			b.withdraw(p)
			return state.Result{}, fmt.Errorf("%w: %w", fault.ErrUnknown, ctx.Err())
		}
	}
}

func (b *Batcher) enqueue(p *proposal) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.isCommitting && !b.Go(b.commitAll) {
		return false
	}
	b.isCommitting = true
	b.queue = append(b.queue, p)
	return true
}

// withdraw removes a proposal from the queue. It returns false if the proposal is in a batch already.
func (b *Batcher) withdraw(p *proposal) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.queue, p)
	if i >= 0 {
		b.queue = slices.Delete(b.queue, i, i+1)
	}
	return i >= 0
}

func (b *Batcher) commitAll() {
	for {
		batch := b.nextBatch()
		if len(batch) == 0 {
			return
		}
		b.commit(batch)
	}
}

func (b *Batcher) nextBatch() []*proposal {
	b.mu.Lock()
	defer b.mu.Unlock()
	size := min(len(b.queue), maxBatch)
	batch := slices.Clone(b.queue[:size])
	b.queue = slices.Delete(b.queue, 0, size)
	b.isCommitting = size > 0
	return batch
}

func (b *Batcher) commit(batch []*proposal) {
	var command state.InSyncBatch
	for _, p := range batch {
		command.Changes = append(command.Changes, p.change)
	}
	result, err := b.Commit(command)
	for i, p := range batch {
		p.result = result.OfChange(i)
		p.err = err
		close(p.done)
	}
}
