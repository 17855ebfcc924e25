package replica

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

const (
	// tablesLogged is the size of all log entries in active tables from which the
	// oldest tables are stored. A restart reads these entries.
	tablesLogged = 64 << 20
	// tableLogKept is the length of the log on disk from which a table that needs it is
	// stored. Small writes reach it first, because each can take a whole sector.
	tableLogKept = 192 << 20
	// New writes are held back when all tables together reach maxTables times their
	// limits for memory or log entries, because the storage is behind.
	maxTables = 2
	// A large request already waits at largeTables times these limits. So it goes at the pace of the
	// storage, and does not make the node hold back the writes of others.
	largeTables = 1.1
	// Heavy writes wait at heavyTables times these limits. That leaves room for the entries of other
	// primaries, which would have to send them again.
	heavyTables = 1.25
	// longValue is the average size of values above which [applier.warmsCache] may skip a table.
	longValue = 16 << 10
	// gatherDelay is how long the applier waits after a commit, so that it handles
	// many of them together.
	gatherDelay = 250 * time.Millisecond
	// noSpaceRetry is the delay before a write is retried after the disk was full.
	noSpaceRetry = 200 * time.Millisecond
)

// applier moves the tables of all replicas into the storage in the background, so that
// no client waits for the storage. It also runs functions that must be ordered with
// these writes. Each stripe of the storage has a queue and a goroutine of its own.
type applier struct {
	node *Node
	// maxAge is how long a table may be active.
	maxAge time.Duration
	// tablesMemory is the size of all active tables from which the oldest ones are stored.
	tablesMemory int64
	// share is the part of the limits for active tables that this node uses. It differs
	// between nodes. All replicas of a partition get the same entries, and would
	// otherwise write them to their storage at the same time, which slows clients down.
	share float64
	// all is the size of all tables, and active that of the active ones.
	all, active tablesSize

	mu sync.Mutex
	// begun are the active tables, and perhaps some earlier ones, oldest first.
	begun  []begunTable
	queues []*applyQueue
	// committed are the replicas that have committed entries since the last round.
	committed []*Replica

	wake chan struct{} // one slot: there is work after gatherDelay
	full chan struct{} // one slot: the active tables have reached their limit
}

// tablesSize is the size of some tables: about how much memory they take, and how many
// bytes their log entries have.
type tablesSize struct{ memory, logged atomic.Int64 }

func (s *tablesSize) add(memory, logged int64) {
	s.memory.Add(memory)
	s.logged.Add(logged)
}

// exceeds reports whether some tables exceed a multiple of the limits for active tables.
func (a *applier) exceeds(s *tablesSize, times float64) bool {
	return float64(s.memory.Load()) > times*float64(a.tablesMemory) || float64(s.logged.Load()) > times*tablesLogged
}

// begunTable identifies a table without keeping it in memory.
type begunTable struct {
	replica *Replica
	since   time.Time
}

func newApplier(n *Node, maxAge time.Duration, tablesMemory int64) *applier {
	queues := make([]*applyQueue, n.storage.Stripes())
	for i := range queues {
		queues[i] = &applyQueue{ready: make(chan struct{}, 1)}
	}
	return &applier{
		node:         n,
		maxAge:       maxAge,
		tablesMemory: tablesMemory,
		share:        0.75 + rand.Float64()/4,
		queues:       queues,
		wake:         make(chan struct{}, 1),
		full:         make(chan struct{}, 1),
	}
}

func (a *applier) queueOf(r *Replica) *applyQueue {
	return a.queues[a.node.storage.StripeIndex(r.ID())]
}

func signal(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// added updates the size of r's active table after a commit. logged is the size of the
// entry in the log, and grown the change in memory. begun is set if the table is new.
func (a *applier) added(r *Replica, logged, grown int64, begun bool) {
	a.all.add(grown, logged)
	a.active.add(grown, logged)
	first := !r.gathered.Swap(true)
	if first || begun {
		a.mu.Lock()
		if first {
			a.committed = append(a.committed, r)
		}
		if begun {
			a.begun = append(a.begun, begunTable{r, time.Now()})
		}
		a.mu.Unlock()
	}
	signal(a.wake)
	if a.exceeds(&a.active, a.share) {
		signal(a.full)
	}
}

// freeze queues the active table of r, if there is one.
func (a *applier) freeze(r *Replica) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.freezeLocked(r, time.Now())
}

// freezeLocked queues the active table of r, if that was begun before the given time.
// The caller holds a.mu, so that the tables of a replica are queued in order.
func (a *applier) freezeLocked(r *Replica, before time.Time) {
	if t := r.overlay.freeze(before); t != nil {
		a.active.add(-t.memory, -t.logged)
		a.queueOf(r).add(applyJob{partition: r.ID(), replica: r, table: t})
	}
}

// freezeOld queues the tables that are old, and more of them while the active ones take
// too much memory or costsDisk is true for their replica.
func (a *applier) freezeOld(costsDisk func(*Replica) bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(a.begun) > 0 {
		first := a.begun[0]
		if time.Since(first.since) < a.maxAge && !a.exceeds(&a.active, a.share) && !costsDisk(first.replica) {
			return
		}
		a.freezeLocked(first.replica, first.since)
		a.begun = a.begun[1:]
	}
}

// costsDisk reports whether to store the table of r for the sake of disk space: it keeps much
// of the log, or the disk is full and its deletions free space.
func (a *applier) costsDisk(r *Replica) bool {
	return a.node.engine.DiskFull() || float64(r.UnstoredLog()) > a.share*tableLogKept
}

// between runs f after everything that is committed now, and before anything that is
// committed later.
func (a *applier) between(r *Replica, f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.freezeLocked(r, time.Now())
	q := a.queueOf(r)
	q.add(applyJob{partition: r.ID(), run: f})
	q.promote(r.ID())
}

// promote stores the queued tables of r before those of other replicas. Under overload, a caller would
// otherwise wait for the backlog of the whole node.
func (a *applier) promote(r *Replica) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.queueOf(r).promote(r.ID())
}

// catchUp waits until everything that is committed now is in the storage.
func (a *applier) catchUp(ctx context.Context, r *Replica) error {
	newest := r.overlay.newest()
	a.freeze(r)
	a.promote(r)
	return a.awaitTable(ctx, r, newest)
}

// catchUpInTurn is like catchUp, but lets the earlier tables of other replicas go first.
func (a *applier) catchUpInTurn(ctx context.Context, r *Replica) error {
	newest := r.overlay.newest()
	a.freeze(r)
	return a.awaitTable(ctx, r, newest)
}

// awaitTable waits until a queued table of r is in the storage.
func (a *applier) awaitTable(ctx context.Context, r *Replica, t *table) error {
	for {
		stored := a.node.stored.Next()
		if !r.overlay.has(t) {
			return nil
		}
		select {
		case <-stored:
		case <-ctx.Done():
			return api.Errorf(api.CodeUnavailable, "partition-%d: committed writes did not reach the storage in time", r.ID())
		}
	}
}

// overloaded reports whether to hold back new writes from clients and entries
// from primaries.
func (a *applier) overloaded() bool { return a.exceeds(&a.all, maxTables) }

// awaitRoom waits until all tables are within a multiple of their limits, or until the context or the
// deadline ends.
func (a *applier) awaitRoom(ctx context.Context, deadline time.Time, times float64) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for {
		stored := a.node.stored.Next()
		if !a.exceeds(&a.all, times) {
			return
		}
		select {
		case <-stored:
		case <-ctx.Done():
			return
		}
	}
}

// run moves tables to the storage until the context ends. Writes that remain are
// recovered from the log at the next start.
func (a *applier) run(ctx context.Context) {
	var workers sync.WaitGroup
	for _, q := range a.queues {
		workers.Go(func() { a.work(ctx, q) })
	}
	workers.Wait()
}

// work stores the tables of one queue. Between its steps, it does what all queues need.
func (a *applier) work(ctx context.Context, q *applyQueue) {
	old := time.NewTicker(a.maxAge / 10)
	defer old.Stop()
	for {
		a.awaitWork(ctx, q, old.C)
		if ctx.Err() != nil {
			return
		}
		a.reportExecuted()
		a.freezeOld(a.costsDisk)
		if !a.step(ctx, q) {
			return
		}
	}
}

// awaitWork waits until the queue has jobs, or until commits or time may have made a table due.
func (a *applier) awaitWork(ctx context.Context, q *applyQueue, tick <-chan time.Time) {
	wake := a.wake
	var gathered <-chan time.Time
	for {
		select {
		case <-wake:
			wake = nil
			gathered = time.After(gatherDelay)
			continue
		case <-gathered:
		case <-tick:
		case <-a.full:
		case <-q.ready:
		case <-ctx.Done():
		}
		return
	}
}

// reportExecuted lets the engine drop the entries from memory that are in tables.
func (a *applier) reportExecuted() {
	a.mu.Lock()
	committed := a.committed
	a.committed = nil
	a.mu.Unlock()
	for _, r := range committed {
		r.gathered.Store(false)
		r.Executed(r.overlay.last().LSN)
	}
}

// step runs the next jobs of a queue, if it has any. It returns false if the applier must stop.
func (a *applier) step(ctx context.Context, q *applyQueue) bool {
	a.mu.Lock()
	jobs := q.take()
	a.mu.Unlock()
	if len(jobs) == 0 {
		return true
	}
	if jobs[0].run != nil {
		jobs[0].run()
		return true
	}
	if !a.apply(ctx, jobs) {
		return false
	}
	a.node.stored.Notify()
	return true
}

// apply writes the tables to the storage.
func (a *applier) apply(ctx context.Context, jobs []applyJob) bool {
	jobs = slices.DeleteFunc(jobs, func(j applyJob) bool { return !j.replica.overlay.has(j.table) }) // outdated
	batches := make([]storage.Batch, 0, len(jobs))
	marks := map[*Replica][]*storage.Checkpoint{}
	writes := map[*table][]storage.Write{}
	for _, j := range jobs {
		if a.node.Replica(int(j.replica.ID())) != j.replica {
			continue // released; the data will be deleted
		}
		b := j.table.batch(j.replica.ID())
		if j.table.marked {
			b.Then = new(storage.Checkpoint)
			marks[j.replica] = append(marks[j.replica], b.Then)
		}
		batches, writes[j.table] = append(batches, b), b.Writes
		j.replica.digests.change()
	}
	if !a.store(ctx, batches) {
		return false
	}
	for _, j := range jobs {
		j.replica.overlay.stored(j.table, a.warmsCache(j))
		j.replica.expiries.Stored(writes[j.table])
		a.all.add(-j.table.memory, -j.table.logged)
		j.replica.digests.changed(marks[j.replica])
		delete(marks, j.replica)
		j.replica.Stored(j.table.through.LSN)
	}
	return true
}

// warmsCache reports whether to cache the keys of a stored table before any client reads the replica. A primary
// does, except for long values while other tables wait: caching those takes as long as storing them.
func (a *applier) warmsCache(j applyJob) bool {
	hasLongValues := j.table.memory > int64(len(j.table.keys))*longValue
	if hasLongValues && a.exceeds(&a.all, 1) {
		return false
	}
	return j.replica.Serving() != 0
}

// store writes the batches to the storage. It retries while the disk is full.
func (a *applier) store(ctx context.Context, batches []storage.Batch) bool {
	for waits := false; len(batches) > 0; waits = true {
		err := a.node.storage.Apply(batches)
		if err == nil {
			return true
		}
		if !errors.Is(err, storage.ErrNoSpace) {
			a.node.engine.Fail(err)
			return false
		}
		if !waits {
			a.node.log.Error("committed writes wait for disk space", "err", err)
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(noSpaceRetry):
		}
		batches = a.unapplied(batches)
	}
	return true
}

// unapplied returns the batches that a failed attempt has not stored.
func (a *applier) unapplied(batches []storage.Batch) []storage.Batch {
	var rest []storage.Batch
	for _, b := range batches {
		if c, _ := a.node.storage.Checkpoint(b.Partition); b.Through.LSN > c.LSN {
			rest = append(rest, b)
		}
	}
	return rest
}

// clear empties the overlay of a replica.
func (a *applier) clear(r *Replica) {
	a.freeze(r) // it does not count as active any more
	for _, t := range r.overlay.clear() {
		a.all.add(-t.memory, -t.logged)
	}
}
