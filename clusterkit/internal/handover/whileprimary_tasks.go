package handover

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// This file runs the functions of WhilePrimary.

// returnTimeout is how long a function of WhilePrimary has to return after its context
// has ended.
const returnTimeout = 5 * time.Second

// leaseCheck is how long a context can outlast the lease after the machine was
// suspended. Go's timers stand still meanwhile, and the lease runs out.
const leaseCheck = 100 * time.Millisecond

// Tasks runs the functions of WhilePrimary.
type Tasks struct {
	log       *slog.Logger
	mu        sync.Mutex
	functions []func(ctx context.Context, partition *topology.Partition)
	sealed    bool
	// last has the latest task by partition.
	last map[int]*primaryTask
	// retired has the last epoch of each partition in which no task may start any more.
	retired map[int]uint64
	stopped bool
	wg      wait.Group
}

// NewTasks returns the tasks of a node, which has no functions yet.
func NewTasks(log *slog.Logger) *Tasks {
	return &Tasks{log: log, last: make(map[int]*primaryTask), retired: make(map[int]uint64)}
}

// primaryTask is one call of the functions, for one partition in one epoch.
type primaryTask struct {
	partition *topology.Partition
	cancel    context.CancelFunc
	ended     bool
	// returned is closed when all functions have returned.
	returned chan struct{}
	// released is closed when another node may take over: all functions have returned, or
	// returnTimeout has passed since the end.
	released chan struct{}
}

// Add adds a function. It panics after [Tasks.Seal].
func (t *Tasks) Add(f func(ctx context.Context, partition *topology.Partition)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sealed {
		panic("clusterkit: WhilePrimary is called after Start: call it before")
	}
	t.functions = append(t.functions, f)
}

// Seal is called when the node starts. It reports whether there are any functions.
func (t *Tasks) Seal() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sealed = true
	return len(t.functions) > 0
}

// Run starts and ends tasks until the node stops.
func (t *Tasks) Run(node *local.Node, isPrimary func(*topology.Partition) bool) {
	for node.Life.Running().Err() == nil {
		changed := node.Life.Changed()
		var expired <-chan time.Time
		if left := node.Session.LeaseLeft(); left > 0 {
			expired = time.After(min(left, leaseCheck))
		}
		if m := node.Map(); m != nil {
			t.update(node.Life.Running(), m, isPrimary)
		}
		select {
		case <-changed:
		case <-expired:
		case <-node.Life.Running().Done():
		}
	}
}

// update ends the tasks of partitions that this node no longer leads, and starts tasks
// for those that it leads now.
func (t *Tasks) update(ctx context.Context, m *topology.Map, leads func(*topology.Partition) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range m.Partitions {
		p, last := &m.Partitions[i], t.last[i]
		isPrimary := leads(p) && !t.stopped && p.Epoch > t.retired[i]
		if last != nil && (!isPrimary || last.partition.Epoch != p.Epoch) {
			t.cancel(last)
		}
		if isPrimary && (last == nil || last.ended) {
			t.last[i] = t.start(ctx, p, last)
		}
	}
}

// start calls the functions as soon as those of the last task have returned.
func (t *Tasks) start(ctx context.Context, p *topology.Partition, last *primaryTask) *primaryTask {
	next := &primaryTask{partition: p, returned: make(chan struct{}), released: make(chan struct{})}
	ctx, next.cancel = context.WithCancel(ctx)
	t.wg.Go(func() {
		defer close(next.returned)
		if last != nil {
			<-last.returned
		}
		if ctx.Err() != nil {
			return
		}
		var calls sync.WaitGroup
		for _, f := range t.functions {
			calls.Go(func() { f(ctx, p) })
		}
		calls.Wait()
	})
	return next
}

// cancel ends the context of a task, if that has not happened yet. The caller holds the lock.
func (t *Tasks) cancel(p *primaryTask) {
	if p.ended {
		return
	}
	p.ended = true
	p.cancel()
	t.wg.Go(func() {
		defer close(p.released)
		select {
		case <-p.returned:
		case <-time.After(returnTimeout):
			t.log.Warn("a function of WhilePrimary still runs long after its context has ended, and another node may lead the partition: return when ctx.Done() is closed", "partition_id", p.partition.ID, "epoch", p.partition.Epoch)
		}
	})
}

// End ends the task of a partition for the rest of an epoch, even if this node still leads it. It waits
// for the functions, up to returnTimeout after the first call.
func (t *Tasks) End(ctx context.Context, partition int, epoch uint64) {
	t.mu.Lock()
	t.retired[partition] = max(t.retired[partition], epoch)
	last := t.last[partition]
	if last != nil && last.partition.Epoch > epoch {
		last = nil
	}
	if last != nil {
		t.cancel(last)
	}
	t.mu.Unlock()
	if last != nil {
		select {
		case <-last.released:
		case <-ctx.Done():
		}
	}
}

// Stop ends all tasks and waits for their functions. No task starts afterwards.
func (t *Tasks) Stop(ctx context.Context) {
	var waits sync.WaitGroup
	t.mu.Lock()
	t.stopped = true
	for i, last := range t.last {
		waits.Go(func() { t.End(ctx, i, last.partition.Epoch) })
	}
	t.mu.Unlock()
	waits.Wait()
}

// Wait waits after the stop for functions that have not returned.
func (t *Tasks) Wait(ctx context.Context) error {
	if err := t.wg.Wait(ctx); err != nil {
		return fmt.Errorf("a function of WhilePrimary has not returned: %w", err)
	}
	return nil
}
