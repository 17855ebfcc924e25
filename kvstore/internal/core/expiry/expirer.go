package expiry

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// tick is the precision of deletions in milliseconds. The keys of a tick share a log entry,
	// and the entries of all partitions share a write to the disk.
	tick = 100
	// batchKeys is the maximum number of deletions in one step. It exceeds what a step can find
	// in spans, so fired timers do not pile up.
	batchKeys = 2 * spanKeys
	// deletionCost is how many times the duration of a deletion counts. The replicas and the
	// storage do the rest of its work later.
	deletionCost = 3
	// maxPause limits how long a replica waits for its next step in a wave.
	maxPause = 250 * time.Millisecond
	// clockCheck is how often the node checks whether the cluster's clock has jumped.
	clockCheck = time.Second
)

// Node is the node on which an [Expirer] runs.
type Node interface {
	// Now returns the cluster's clock in milliseconds.
	Now() uint64
	// Partitions returns the replicas of the node.
	Partitions() []Partition
	// Changed returns a channel that is closed when a role or the map changes.
	Changed() <-chan struct{}
	// Busy reports whether the storage is behind with committed writes.
	Busy() bool
	// Class returns the class of a key. In a wave, the classes take turns.
	Class(key string) string
}

// Partition is one replica.
type Partition interface {
	Schedule() *Schedule
	// Serving returns 0 unless the replica serves as the primary.
	Serving() uint64
	// Expiries is [storage.Store.Expiries].
	Expiries(from, to []byte, f func(key []byte, expires uint64) bool) error
	// Unstored reports whether the key has a committed write that the storage may lack.
	Unstored(key []byte) bool
	// Delete appends the deletion of those keys that have expired. wait waits for the commit.
	Delete(ctx context.Context, keys [][]byte) (wait func() error)
}

// Expirer deletes the expired values of one node.
type Expirer struct {
	node Node
	// memory is the size of all timers of stored keys, and budget its limit.
	memory atomic.Int64
	budget int64

	mu sync.Mutex
	// busyUntil is when the steps of all replicas would end if they ran one after the other.
	busyUntil time.Time
}

// New returns the expirer of a node. budget is the memory in bytes for the timers of stored keys.
func New(n Node, budget int64) *Expirer { return &Expirer{node: n, budget: budget} }

// NewSchedule returns the schedule for a new replica. Its stored data are read once.
func (e *Expirer) NewSchedule() *Schedule {
	s := &Schedule{owner: e, wake: make(chan struct{}, 1)}
	s.Reset()
	return s
}

// hasRoom reports whether the timers take less memory than a multiple of the budget.
func (e *Expirer) hasRoom(budgets int64) bool { return e.memory.Load() < budgets*e.budget }

// Run runs until the context ends. Each replica has a goroutine, so a partition that cannot
// commit delays no other.
func (e *Expirer) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	check := time.NewTicker(clockCheck)
	defer check.Stop()
	running := map[*Schedule]context.CancelFunc{}
	for ctx.Err() == nil {
		changed := e.node.Changed()
		present := map[*Schedule]context.CancelFunc{}
		for _, p := range e.node.Partitions() {
			s := p.Schedule()
			present[s] = running[s]
			if present[s] == nil {
				ctx, stop := context.WithCancel(ctx)
				present[s] = stop
				wg.Go(func() { e.runReplica(ctx, p) })
			}
			delete(running, s)
			s.signal()
		}
		for _, stop := range running { // these replicas are gone
			stop()
		}
		running = present
		e.awaitChange(ctx, changed, check.C)
	}
}

// awaitChange waits until roles may have changed, or the clock has run ahead of the timers.
func (e *Expirer) awaitChange(ctx context.Context, changed <-chan struct{}, check <-chan time.Time) {
	began := time.Now()
	clock := e.node.Now()
	for e.node.Now() <= clock+uint64(time.Since(began).Milliseconds())+tick {
		select {
		case <-check:
		case <-changed:
			return
		case <-ctx.Done():
			return
		}
	}
}

// runReplica is the goroutine of one replica.
func (e *Expirer) runReplica(ctx context.Context, p Partition) {
	s := p.Schedule()
	defer s.Reset()
	alarm := time.NewTimer(0)
	defer alarm.Stop()
	stuck := false
	for ctx.Err() == nil {
		now := e.node.Now()
		primary := p.Serving() != 0
		next := s.next(primary)
		wake := s.wake
		if lastTick := now - now%tick; next > lastTick {
			alarm.Reset(untilTick(now, next))
		} else {
			var pause time.Duration
			pause, stuck = e.step(ctx, p, primary, stuck)
			alarm.Reset(pause)
			wake = nil // new work does not shorten the pause
		}
		select {
		case <-alarm.C:
		case <-wake:
		case <-ctx.Done():
		}
	}
}

// untilTick returns the time from now until the first tick at or after a time.
func untilTick(now, at uint64) time.Duration {
	at = min(at, now+1<<32) // prevents an overflow
	at = (at + tick - 1) / tick * tick
	return time.Duration(at-now) * time.Millisecond
}

// step reads some spans, and on the primary deletes one batch. It returns the pause before the
// next step, and whether a large batch has failed. The next step then reads no spans, because
// their timers would fill the memory.
func (e *Expirer) step(ctx context.Context, p Partition, primary, stuck bool) (pause time.Duration, _ bool) {
	s := p.Schedule()
	began := time.Now()
	now := e.node.Now()
	if !stuck || !primary {
		s.readSpans(p, now, primary)
	}
	if !primary {
		next := e.charge(began, time.Since(began))
		return time.Until(next), false
	}
	s.fire(now)
	due := s.due(batchKeys)
	reading := time.Since(began)
	if len(due) == 0 {
		next := e.charge(began, reading)
		return time.Until(next), false
	}
	keys := make([][]byte, len(due))
	for i, t := range due {
		keys[i] = []byte(t.key)
	}
	wait := p.Delete(ctx, keys)
	cost := reading + deletionCost*(time.Since(began)-reading)
	if e.node.Busy() {
		cost = maxPause
	}
	next := e.charge(began, cost)
	err := wait()
	s.takeBack(due, e.node.Now(), err != nil)
	if err != nil {
		return retryAfter * time.Millisecond, len(due) >= spanKeys
	}
	return time.Until(next), false
}

// charge records the cost of a step, and returns when its replica may take the next one. So the
// steps of all replicas together take about one core, however many keys are due.
func (e *Expirer) charge(began time.Time, cost time.Duration) time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	backlog := max(0, e.busyUntil.Sub(began))
	e.busyUntil = began.Add(min(backlog+cost, maxPause))
	return e.busyUntil
}
