package expiry

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// tick is the precision of deletions in milliseconds. The keys of a partition that expire
	// within one tick are deleted together, and the deletions of all partitions share a write to
	// the disk.
	tick = 100
	// batchKeys is the most keys that one [Expirer.step] deletes. A step also searches the storage
	// for expired keys, and sets a timer for each. It finds fewer than batchKeys of them, so the
	// deletions keep up with the search, and these timers do not pile up in memory.
	batchKeys = 2 * spanKeys
	// deletionCost is the factor by which the real cost of deleting keys is assumed to exceed the
	// time that appending the deletions takes. The rest comes later, when they are replicated and
	// written to the storage.
	deletionCost = 3
	// followerRest is how long a follower pauses after reading keys, as a multiple of the time that
	// it has read. It needs their timers only after a failover.
	followerRest = 8
	// maxPause limits the pause between two steps of one replica while many keys are due. The
	// pauses leave processor time for clients: see [Expirer.charge].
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
	// Changed returns a channel that is closed when the cluster map changes, or a replica of this
	// node becomes the primary or stops being it.
	Changed() <-chan struct{}
	// Busy reports whether many committed writes still wait to be written to the storage. The
	// expirer then slows down, because its deletions would add to them.
	Busy() bool
	// Class returns a name that related keys share, such as a common prefix. When more keys are due
	// than can be deleted at once, each class gets an equal share of the deletions. For example, a
	// million expired cache entries then do not delay the expiry of a key that a client watches.
	Class(key string) string
}

// Partition is this node's replica of one partition, as the [Expirer] needs it.
type Partition interface {
	Schedule() *Schedule
	// Serving returns the epoch in which the replica is the primary, or 0 if it is not the primary.
	Serving() uint64
	// Expiries calls f with each key in the storage from one key to below another, and with its
	// expiry or 0. It stops when f returns false. See [storage.Store.Expiries].
	Expiries(from, to []byte, f func(key []byte, expires uint64) bool) error
	// Unstored reports whether the key has a committed write that the storage may lack.
	Unstored(key []byte) bool
	// Delete checks which of the keys have expired, and appends their deletion to the log. The
	// caller must call the returned function, which waits for the commit.
	Delete(ctx context.Context, keys [][]byte) (wait func() error)
}

// Expirer deletes the expired values of one node.
type Expirer struct {
	node Node
	// memory is the bytes that the timers of keys in the storage take, in all schedules of the
	// node. budget is its limit.
	memory atomic.Int64
	budget int64

	mu sync.Mutex
	// busyUntil is the time at which the work of all steps so far would end if one core did it all.
	// [Expirer.charge] derives the pauses between steps from it.
	busyUntil time.Time
}

// New returns the expirer of a node. budget is the memory in bytes for the timers of stored keys.
func New(n Node, budget int64) *Expirer { return &Expirer{node: n, budget: budget} }

// NewSchedule returns the schedule for a new replica. It knows no expiries yet, so the expirer will
// read all keys of the replica from the storage once.
func (e *Expirer) NewSchedule() *Schedule {
	s := &Schedule{owner: e, wake: make(chan struct{}, 1)}
	s.Reset()
	return s
}

// hasRoom reports whether the timers of keys in the storage take less memory than a multiple of
// their budget. hasRoom(1) is the normal limit. hasRoom(2) allows twice as much, for the exceptions
// that [timersPerClass] describes.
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

// awaitChange waits until this node may have got or lost a replica or a primary role, or until the
// cluster's clock has jumped ahead. The goroutines of the replicas sleep by the local clock, so
// after such a jump they must be woken.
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

// runReplica is the goroutine of one replica. It sleeps until the schedule has something due, and
// then takes one [Expirer.step] after the other, with pauses between them.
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

// step does a limited amount of work for one replica. It reads from the storage the keys of each
// [span] in which one will soon expire, and sets a timer for each such key.
// On the primary, it then deletes up to [batchKeys] expired keys.
//
// It returns the pause before the next step, and whether the deletion of a large batch has failed.
// The caller passes that as stuck to the next step, which then reads no spans: while nothing can be
// deleted, more timers would only fill the memory.
func (e *Expirer) step(ctx context.Context, p Partition, primary, stuck bool) (pause time.Duration, _ bool) {
	s := p.Schedule()
	began := time.Now()
	now := e.node.Now()
	if !stuck || !primary {
		s.readSpans(p, now, primary)
	}
	if !primary {
		reading := time.Since(began)
		next := e.charge(began, reading)
		return max(time.Until(next), min(followerRest*reading, maxPause)), false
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

// charge records the time that a step has cost, and returns when its replica may take the next one.
// That is when one core would have finished this step and the earlier ones of all replicas, but at
// most [maxPause] after the step began. So expiry takes about one core, however many keys are due.
func (e *Expirer) charge(began time.Time, cost time.Duration) time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	backlog := max(0, e.busyUntil.Sub(began))
	e.busyUntil = began.Add(min(backlog+cost, maxPause))
	return e.busyUntil
}
