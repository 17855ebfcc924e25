package proposal

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// This file combines the commands of many partitions. After a restart or a failover, every partition
// proposes one, and each Raft entry costs all nodes a pass over the map.
//
// A node combines its commands into one request to the leader. The leader combines the requests of all nodes
// into one entry.

// maxBatchBytes keeps a batch far below the limits of a request. A command takes 100 to 500 bytes.
const maxBatchBytes = 512 << 10

// maxHalvings lets the limit of a batch fall to 8 KiB.
const maxHalvings = 6

// Batcher commits one batch at a time. The commands that arrive meanwhile form the next one.
type Batcher struct {
	// Commit returns the result of a batch once it is applied. The context ends when no caller waits for it.
	Commit func(context.Context, state.Batch) (state.Result, error)
	// Go starts a goroutine, or returns false if the node is stopping.
	Go func(func()) bool
	// QueueTimeout is how long a command may wait for the batches before it.
	QueueTimeout time.Duration

	mu    sync.Mutex
	queue []*proposal
	// isCommitting is true while the goroutine of commitAll runs.
	isCommitting bool
	// halvings is how often maxBatchBytes is halved for the next batch. Only that goroutine uses it.
	halvings int
}

// proposal has the commands of one caller. They stay together.
type proposal struct {
	commands []state.Batched
	// flight is nil while the proposal is queued. Batcher.mu guards it, and withdrawn.
	flight    *flight
	withdrawn bool
	// done is closed when result and err are set.
	done   chan struct{}
	result state.Result
	err    error
}

// flight is a batch that is being committed.
type flight struct {
	// waiting counts its callers that have not given up.
	waiting int
	cancel  context.CancelFunc
}

// Propose returns the result of a batch, as if it had an entry of its own. The error matches ErrNoLeader
// if the commands were certainly not proposed, and ErrUnknown otherwise.
func (b *Batcher) Propose(ctx context.Context, batch state.Batch) (state.Result, error) {
	p := &proposal{commands: batch.Commands, done: make(chan struct{})}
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
			if b.withdraw(p) {
				return state.Result{}, fmt.Errorf("%w: %w", fault.ErrNoLeader, ctx.Err())
			}
			b.abandon(p.flight)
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

// withdraw keeps a proposal out of all batches. It returns false if the proposal is in one already.
func (b *Batcher) withdraw(p *proposal) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	p.withdrawn = p.flight == nil
	// Proposals time out in their order, so this keeps the queue short without a search.
	for len(b.queue) > 0 && b.queue[0].withdrawn {
		b.queue = b.queue[1:]
	}
	return p.withdrawn
}

// abandon records that a caller no longer waits for a flight.
func (b *Batcher) abandon(f *flight) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f.waiting--
	if f.waiting == 0 {
		f.cancel()
	}
}

func (b *Batcher) commitAll() {
	for {
		if !b.commitNext() {
			return
		}
	}
}

// commitNext commits one batch. It returns false if the queue was empty.
func (b *Batcher) commitNext() bool {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	proposals := b.take(&flight{cancel: cancel})
	if len(proposals) == 0 {
		return false
	}
	var batch state.Batch
	for _, p := range proposals {
		batch.Commands = append(batch.Commands, p.commands...)
	}
	began := time.Now()
	result, err := b.Commit(ctx, batch)
	b.resize(time.Since(began), err)
	index := 0
	for _, p := range proposals {
		for range p.commands {
			p.result.Commands = append(p.result.Commands, result.OfCommand(index))
			index++
		}
		p.err = err
		close(p.done)
	}
	return true
}

// resize fits the limit of a batch to the link. Otherwise a full batch could outlast the deadlines of
// its callers, whose retries would form the same batch again.
func (b *Batcher) resize(took time.Duration, err error) {
	switch {
	case errors.Is(err, fault.ErrUnknown):
		b.halvings = min(b.halvings+2, maxHalvings)
	case err == nil && took < b.QueueTimeout:
		b.halvings = max(b.halvings-1, 0)
	}
}

// take moves proposals from the queue to a flight, until that is full.
func (b *Batcher) take(f *flight) (proposals []*proposal) {
	b.mu.Lock()
	defer b.mu.Unlock()
	size := 0
	for len(b.queue) > 0 && size < maxBatchBytes>>b.halvings {
		p := b.queue[0]
		b.queue = b.queue[1:]
		if p.withdrawn {
			continue
		}
		for _, c := range p.commands {
			size += c.Size()
		}
		p.flight = f
		proposals = append(proposals, p)
	}
	f.waiting = len(proposals)
	b.isCommitting = len(proposals) > 0
	return proposals
}
