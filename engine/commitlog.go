package engine

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/internal/slowdisk"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/wal"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// noSpaceRetry is the delay before a write is retried after the disk was full.
const noSpaceRetry = 200 * time.Millisecond

// maxAppend is the size from which a batch for the log takes no further write. With
// the largest entry as its last write, it stays below [wal.MaxBatchBytes].
const maxAppend = 4 << 20

// recordOverhead is an upper bound for what the log adds to the data of a
// record.
const recordOverhead = 64

// commitLog writes the entries of all replicas to the node's log and tells the
// replicas when they are on disk. One goroutine writes one group after another.
// While it writes a group, writes for the next one are queued.
type commitLog struct {
	node    *Node
	log     *wal.Log
	batches *flushSchedule
	meter   slowdisk.Meter
	// probes is the number of probes that are still to be written, if it is positive.
	probes atomic.Int64

	mu    sync.Mutex
	queue []logWrite
	// begun is set after begin until the goroutine takes the queue.
	begun bool
	// idle is set while the goroutine waits and no other goroutine writes.
	idle bool
	wake chan struct{} // one slot

	// Only the goroutine uses the rest, and reuses it for each group.
	records []wal.Record
	last    map[*Replica]uint64
}

type logWrite struct {
	partition uint32
	replica   *Replica
	write     partition.Write
	// forget drops the entries of the partition. write then holds its final
	// state.
	forget bool
}

func newCommitLog(n *Node, l *wal.Log) *commitLog {
	return &commitLog{node: n, log: l, batches: newFlushSchedule(), wake: make(chan struct{}, 1), last: map[*Replica]uint64{}}
}

// enqueue queues writes in order. The caller holds the replica's lock and calls
// begin later.
func (c *commitLog) enqueue(r *Replica, writes []partition.Write) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range writes {
		c.queue = append(c.queue, logWrite{partition: r.id, replica: r, write: w})
	}
}

// begin wakes the goroutine that writes the queue. clients is the number of clients whose
// writes were added. If it is too early for the next batch of clients' writes, they wait
// for it, or for the next other write. clients is 0 for everything else, such as entries of
// another primary, whose clients have already waited there.
//
// If the log is idle, begin also sends the entries to the peers while the goroutine wakes
// up. Otherwise they are sent when the group is written. The caller must not hold the lock
// of a replica.
func (c *commitLog) begin(clients int) {
	c.batches.Add(clients)
	if clients > 0 && c.batches.Early(time.Now()) {
		return
	}
	c.mu.Lock()
	c.begun = true
	first := c.idle
	c.idle = false
	c.mu.Unlock()
	signal(c.wake)
	if first {
		c.node.peers.flush(c.batches.Begin(time.Now()))
	}
}

// forget drops the log entries of a released partition and keeps only its state.
// r is nil if the partition had no replica.
func (c *commitLog) forget(id uint32, r *Replica, s partition.State) {
	c.mu.Lock()
	c.queue = append(c.queue, logWrite{partition: id, replica: r, forget: true, write: partition.Write{State: s, HasState: true, HasReset: true}})
	c.mu.Unlock()
	signal(c.wake)
}

// probe sets how many probes the goroutine writes while it has nothing else to write.
func (c *commitLog) probe(writes int) {
	if c.probes.Store(int64(writes)); writes > 0 {
		signal(c.wake)
	}
}

func signal(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// run writes one group after another until the context ends or the log fails.
func (c *commitLog) run(ctx context.Context) {
	var group, spare []logWrite
	for c.awake(ctx) {
		c.mu.Lock()
		group, c.queue = c.queue, spare[:0]
		c.begun = false
		c.mu.Unlock()
		c.node.peers.flush(c.batches.Begin(time.Now()))
		if !c.write(ctx, group) {
			return
		}
		c.report(group)
		if c.probes.Load() > 0 {
			signal(c.wake)
			if len(group) == 0 && c.probes.Add(-1) >= 0 && !c.persist(ctx, 0, c.log.Probe) {
				return
			}
		}
		clear(group)
		spare = group
	}
}

// awake waits until there is something to write. It returns false if the context ends
// first.
func (c *commitLog) awake(ctx context.Context) bool {
	c.mu.Lock()
	c.idle = !c.begun
	c.mu.Unlock()
	select {
	case <-ctx.Done():
		return false
	case <-c.wake:
	case <-c.batches.Due():
	}
	c.mu.Lock()
	c.idle = false // even if the wake-up was stale because its writes were in the last group
	c.mu.Unlock()
	return true
}

// write makes a group durable, in as few batches as the log allows.
func (c *commitLog) write(ctx context.Context, group []logWrite) bool {
	for len(group) > 0 {
		size, n := 0, 0
		c.records = c.records[:0]
		for ; n < len(group) && size < maxAppend; n++ {
			c.records, size = group[n].appendTo(c.records, size)
		}
		if !c.persist(ctx, size, func() error { return c.log.Append(c.records) }) {
			return false
		}
		c.node.degraded.RecordWrite(size)
		clear(c.records)
		group = group[n:]
	}
	return true
}

func (w *logWrite) appendTo(records []wal.Record, size int) ([]wal.Record, int) {
	id := w.partition
	if w.write.HasReset {
		records = append(records, wal.ResetRecord(id, w.write.Reset))
	}
	if w.write.HasState {
		records = append(records, wal.StateRecord(id, w.write.State.Encode()))
	}
	for _, e := range w.write.Entries {
		r := wal.EntryRecord(id, wal.Entry(e))
		r.Commit = w.write.Commit
		records = append(records, r)
		size += len(e.Data)
	}
	return records, size + recordOverhead*(len(w.write.Entries)+2)
}

// persist runs and times one write to the log. It retries while not even the log has space,
// and returns false if the log has failed or the context has ended.
func (c *commitLog) persist(ctx context.Context, bytes int, write func() error) bool {
	for {
		c.meter.Begin(bytes)
		err := write()
		c.meter.End()
		if err == nil {
			return true
		}
		if !errors.Is(err, wal.ErrNoSpace) {
			c.node.Fail(err)
			return false
		}
		if sleep.For(ctx, noSpaceRetry) != nil {
			return false
		}
	}
}

// report tells the replicas that a group is on disk.
func (c *commitLog) report(group []logWrite) {
	for i := range group {
		if w := &group[i]; w.forget {
			c.node.drop(w.partition, w.replica)
			delete(c.last, w.replica)
		} else {
			c.last[w.replica] = w.write.Seq
		}
	}
	var o Outbox
	for r, seq := range c.last {
		r.during(&o, func(sm *partition.Replica) { sm.Synced(seq) })
	}
	clear(c.last)
	c.node.Flush(&o)
}

// read returns entries starting at lsn, or none if the log no longer holds
// them.
func (c *commitLog) read(part uint32, lsn uint64, maxBytes int) []partition.Entry {
	entries, err := c.log.ReadBriefly(part, lsn, maxBytes)
	if err != nil && !errors.Is(err, wal.ErrTruncated) && !errors.Is(err, wal.ErrClosed) {
		c.node.Fail(err)
	}
	out := make([]partition.Entry, len(entries))
	for i, e := range entries {
		out[i] = partition.Entry(e)
	}
	return out
}
