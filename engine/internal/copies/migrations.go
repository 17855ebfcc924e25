package copies

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// keepEvery is how often the source is told that its snapshot, or the log above
// it, is still in use.
const keepEvery = snapshotIdle / 4

// wantedSnapshot is a snapshot that a replica needs, and the member to fetch it
// from.
type wantedSnapshot struct {
	replica Replica
	from    partition.Member
}

// copying is a copy that this node is receiving.
type copying struct {
	manager   *Manager
	partition uint32
	member    partition.Member
	reason    string
	began     time.Time
	wake      chan struct{} // one slot
	// sourceFreed signals that the source has finished another snapshot for this node.
	sourceFreed chan struct{} // one slot
	// hasSlot is used only by the copying goroutine and the reader that it
	// starts.
	hasSlot bool
	// silentSince is when the source last sent data for the open request, or
	// when the request was sent. It is in nanoseconds since began, and 0 if no
	// request is open.
	silentSince atomic.Int64
	// outdatedSince belongs to [Manager.DiscardOutdated].
	outdatedSince time.Time

	mu       sync.Mutex
	facts    migration.Facts
	progress migration.Progress
	resumed  uint64
	meter    migration.Meter
	failures int
	watchdog migration.Watchdog
	// pin is the ID of the snapshot that from holds for this copy, "" for none.
	// taken is set when only the log above the snapshot is still needed.
	pin   string
	from  *source
	taken bool
}

// Migrate creates the copy that a change assigns to this node, and ignores changes for
// other nodes. It returns when the copy is in sync, or with the context's error.
func (m *Manager) Migrate(ctx context.Context, change clusterkit.PartitionChange) error {
	if change.Member.Node != m.self.Node || change.Member.Store != m.self.Store || change.CopyFrom == nil {
		return nil
	}
	if m.migrate(ctx, change) {
		return nil
	}
	// The node is closing. The cluster may wait for this call and will end the
	// context.
	<-ctx.Done()
	return ctx.Err()
}

// migrate reports whether the copy became in-sync.
func (m *Manager) migrate(ctx context.Context, change clusterkit.PartitionChange) bool {
	c := m.begin(change)
	if c == nil {
		return false
	}
	defer m.end(c)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.ctx, cancel)()
	var keeper sync.WaitGroup
	keeper.Go(func() { c.keep(ctx) })
	defer keeper.Wait()
	defer cancel()
	for ctx.Err() == nil {
		changed := m.node.Changed()
		if c.look() {
			return true
		}
		if w, ok := m.take(c); ok {
			c.copySnapshot(ctx, w)
			continue
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-c.wake:
		}
	}
	return false
}

// begin registers a copy. It returns nil if the node is closing.
func (m *Manager) begin(change clusterkit.PartitionChange) *copying {
	c := &copying{
		manager: m, partition: uint32(change.Index), member: partition.Member(change.Member),
		reason: change.Reason, began: time.Now(), wake: make(chan struct{}, 1), sourceFreed: make(chan struct{}, 1),
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil
	}
	m.wg.Add(1)
	m.open[c.partition] = c
	return c
}

// end unregisters a copy and releases its snapshot on the source. It deletes a
// partial copy, which is no longer needed. If the node is stopping, the partial
// copy is kept and resumed after the restart.
func (m *Manager) end(c *copying) {
	defer m.wg.Done()
	m.mu.Lock()
	if m.open[c.partition] == c {
		delete(m.open, c.partition)
	}
	m.mu.Unlock()
	if m.ctx.Err() != nil {
		return
	}
	if err := m.storage.DiscardLoad(c.partition); err != nil {
		m.node.Fail(err)
	}
	c.releaseSnapshot()
}

// Want records that a replica needs a snapshot. The caller holds the replica's
// lock.
func (m *Manager) Want(part uint32, r Replica, from partition.Member) {
	m.mu.Lock()
	m.wanted[part] = wantedSnapshot{r, from}
	c := m.open[part]
	m.mu.Unlock()
	if c == nil {
		return
	}
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// take returns the snapshot that the replica of the copy needs, if any.
func (m *Manager) take(c *copying) (wantedSnapshot, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w, ok := m.wanted[c.partition]
	delete(m.wanted, c.partition)
	return w, ok && m.node.Replica(c.partition) == w.replica
}

// Compared records that the primary is comparing this copy with its own.
func (m *Manager) Compared(part uint32) {
	m.mu.Lock()
	c := m.open[part]
	m.mu.Unlock()
	if c != nil {
		c.note(func(f *migration.Facts) { f.Comparing = true })
	}
}

// all returns all copies that this node is receiving.
func (m *Manager) all() []*copying {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make([]*copying, 0, len(m.open))
	for _, c := range m.open {
		all = append(all, c)
	}
	return all
}

// look updates the copy from the map and reports whether it is in sync.
func (c *copying) look() bool {
	m := c.manager.node.Map()
	p := &m.Partitions[c.partition]
	inSync := p.IsInSync(clusterkit.Member(c.member))
	c.note(func(f *migration.Facts) { f.InSync, f.Primary = inSync, p.Primary })
	return inSync
}

// standing returns whether the copy must wait because moves are paused, and
// whether it is urgent. It is urgent if the partition accepts no writes without
// it.
func (c *copying) standing() migration.Applicant {
	return standingOf(c.manager.node.Map(), c.partition)
}

func standingOf(m *clusterkit.Map, partition uint32) migration.Applicant {
	p := &m.Partitions[partition]
	urgent := Complete(m, p) < m.Config.MinInSync
	return migration.Applicant{Urgent: urgent, Paused: topology.CopiesPaused(m, p) && !urgent}
}

func (c *copying) note(f func(*migration.Facts)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watchdog.Excuse(time.Since(c.began), c.facts)
	f(&c.facts)
}

// stall records why no data arrive. "" means that they do.
func (c *copying) stall(why string) { c.note(func(f *migration.Facts) { f.Stalled = why }) }

// unwritten records why received data cannot be written. "" means that they
// can.
func (c *copying) unwritten(why string) { c.note(func(f *migration.Facts) { f.Unwritten = why }) }

// owed records whether a request to the source is unanswered. heard records
// that part of the answer has arrived.
func (c *copying) owed(owed bool) {
	var since int64
	if owed {
		since = int64(time.Since(c.began))
	}
	c.silentSince.Store(since)
}

func (c *copying) heard() { c.owed(true) }

// silent returns how long the source has sent nothing although a request is
// unanswered.
func (c *copying) silent() time.Duration {
	since := time.Duration(c.silentSince.Load())
	if since == 0 {
		return 0
	}
	return time.Since(c.began) - since
}

// keep regularly tells the source that its snapshot is still in use, until the
// context ends. It also updates the watchdog, which must see progress even if no operator looks.
func (c *copying) keep(ctx context.Context) {
	ticker := time.NewTicker(keepEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		c.status()
		c.mu.Lock()
		from, pin, taken := c.from, c.pin, c.taken
		c.mu.Unlock()
		if pin != "" {
			_ = from.keep(ctx, pin, taken) // ignore errors: the next chunk request reports them
		}
	}
}

// hold records the snapshot that the source holds for this copy.
func (c *copying) hold(from *source, pin string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.from, c.pin, c.taken = from, pin, false
}

// releaseSnapshot releases the snapshot on the source.
func (c *copying) releaseSnapshot() {
	c.mu.Lock()
	from, pin := c.from, c.pin
	c.pin = ""
	c.mu.Unlock()
	if pin != "" {
		from.release(c.manager.ctx, pin)
	}
}

// loaded records how much has been received.
func (c *copying) loaded(l Loader) {
	have := l.Loaded()
	c.mu.Lock()
	defer c.mu.Unlock()
	added := have.Bytes - min(max(c.progress.Bytes, c.resumed), have.Bytes)
	c.progress = migration.Progress{Items: have.Items, TotalItems: l.Origin().Sum.Count, Bytes: have.Bytes}
	if total := c.progress.Total(); total > 0 {
		c.manager.tally.Add(int(c.partition), added, total-min(have.Bytes, total))
	}
	c.meter = c.meter.Observe(time.Since(c.began), have.Bytes)
}

// Complete returns the number of copies that are in sync and present.
func Complete(m *clusterkit.Map, p *clusterkit.Partition) int {
	n := 0
	for _, c := range p.InSync {
		if m.Present(c) {
			n++
		}
	}
	return n
}
