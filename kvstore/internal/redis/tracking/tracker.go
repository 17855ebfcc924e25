// Package tracking tells Redis clients when the keys in their caches change.
//
// A node remembers the keys that its own clients have read, whichever node is their primary. It
// learns of writes from a tail of each partition that has such keys. Three rules keep caches right:
//
//   - A key is remembered before it is read, and after the tail has started.
//   - The connection sends an invalidation only after the replies to all commands that have started.
//   - A key that the node cannot follow, or has no room for, is invalidated as if it had changed.
package tracking

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
)

const (
	// checkEvery is the interval at which the tracker checks tails, rights and slow clients.
	checkEvery = 500 * time.Millisecond
	// startTimeout limits how long a read waits for the start of a tail.
	startTimeout = time.Second
	// maxSilence is how long a tail may go without knowing that it has reported all writes.
	maxSilence = 3 * time.Second
	// keepIdle is how long a tail stays after its last key is forgotten.
	keepIdle = 10 * time.Second
)

// Tracker serves the caches of one node's clients. It has no goroutine and no tail until one of them
// caches something.
//
// Invariants:
//   - Each read is in the list of its key in a followed partition, and in the reads of its client.
//   - remembered <= maxRemembered and queued <= maxQueued. A key that clients share counts once.
//   - The checks run while there is a partition or a prefix.
type Tracker struct {
	source     Source
	clusterMap func() *clusterkit.Map

	// running ends with Close, which waits for the goroutines in background.
	running    context.Context
	stop       context.CancelFunc
	background sync.WaitGroup

	// mu guards the tracker, its partitions and its clients. Tails report under a lock of their own,
	// so no code calls a tail while it holds mu.
	mu       sync.Mutex
	parts    map[int]*part
	clients  map[*Client]struct{}
	prefixes prefixes
	// remembered and queued are the memory of all reads and of all waiting invalidations, in bytes.
	remembered, queued int
	// lastQueued is the key of the last invalidation. The next client may share it.
	lastQueued *queuedKey
	// checking is set while the goroutine of [Tracker.check] runs.
	checking bool
}

// part is a partition that the tracker follows.
type part struct {
	// started is closed when the start has ended. tail is nil until then, and after a failure. Once
	// set, it never changes.
	started chan struct{}
	tail    Tail
	// lost is set when writes may no longer be reported. The partition then takes no reads.
	lost bool
	// reads has the first of the reads of each key.
	reads map[string]*read
	// needed is when a check has last found a use for the tail.
	needed time.Time
}

func (p *part) followed() bool { return p != nil && p.tail != nil && !p.lost }

// New returns a tracker. clusterMap returns the latest map, or nil. The caller must close the tracker.
func New(source Source, clusterMap func() *clusterkit.Map) *Tracker {
	t := &Tracker{
		source:     source,
		clusterMap: clusterMap,
		parts:      map[int]*part{},
		clients:    map[*Client]struct{}{},
	}
	t.running, t.stop = context.WithCancel(context.Background())
	return t
}

// Close ends the tails. The caller closes all clients first.
func (t *Tracker) Close() {
	t.stop()
	t.background.Wait()
	for id, p := range t.parts {
		p.tail.Close()
		delete(t.parts, id)
	}
}

// follow returns a partition, and starts its tail if it has none. The caller holds the lock.
func (t *Tracker) follow(id int) *part {
	if p := t.parts[id]; p != nil {
		return p
	}
	p := &part{started: make(chan struct{}), reads: map[string]*read{}, needed: time.Now()}
	t.parts[id] = p
	t.startChecks()
	t.background.Go(func() { t.startTail(id, p) })
	return p
}

// startTail gives a partition its tail. After a failure, it forgets the partition.
func (t *Tracker) startTail(id int, p *part) {
	defer close(p.started)
	ctx, cancel := context.WithTimeout(t.running, startTimeout)
	defer cancel()
	tail, err := t.source.Tail(ctx, id, func(entries []watch.Written) { t.report(p, entries) })

	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		delete(t.parts, id)
		return
	}
	p.tail = tail
}

// followKeys starts the missing tails for the partitions of some keys. It returns those that are
// still starting.
func (t *Tracker) followKeys(keys iter.Seq[[]byte]) []*part {
	var starting []*part
	for key := range keys {
		id, err := t.source.Partition(key)
		if err != nil {
			continue
		}
		t.mu.Lock()
		p := t.follow(id)
		if p.tail == nil && !slices.Contains(starting, p) {
			starting = append(starting, p)
		}
		t.mu.Unlock()
	}
	return starting
}

// followedPartOf returns the partition of a key, or nil if it has no working tail.
func (t *Tracker) followedPartOf(key []byte) *part {
	id, err := t.source.Partition(key)
	if err != nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.parts[id]; p.followed() {
		return p
	}
	return nil
}

// followAll starts the missing tails of all partitions. It returns those that are still starting, and
// whether all are followed. The caller holds the lock.
func (t *Tracker) followAll() (starting []*part, all bool) {
	m := t.clusterMap()
	if m == nil {
		return nil, false
	}
	all = true
	for id := range m.Partitions {
		p := t.follow(id)
		if !p.followed() {
			all = false
		}
		if p.tail == nil {
			starting = append(starting, p)
		}
	}
	return starting, all
}

// report invalidates the keys that some entries of a partition have written. Like Redis, it
// ignores in which database a client has read a key.
func (t *Tracker) report(p *part, entries []watch.Written) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range entries {
		for _, stored := range e.Keys {
			database, key, _ := command.SplitKey(stored)
			p.reportToReaders(database, key, e.At)
			t.reportToBroadcasts(p, database, key, e.At)
		}
	}
}

// reportToReaders reports a write to the clients that have read the key before it.
func (p *part) reportToReaders(database int, key []byte, at partition.Position) {
	r := p.reads[string(key)]
	for r != nil {
		next := r.next // the report may remove r from the list
		if r.client.user.MayUse(database) && !includes(r.since, at) {
			r.client.changed(r.key)
		}
		r = next
	}
}

// reportToBroadcasts reports a write to the clients that have a prefix of the key.
func (t *Tracker) reportToBroadcasts(p *part, database int, key []byte, at partition.Position) {
	name := "" // the clients share it
	for c := range t.prefixes.clientsOf(key) {
		if name == "" {
			name = string(key)
		}
		allowed := c.mayRead(key) && c.user.MayUse(database)
		if allowed && !includes(c.began[p], at) {
			c.changed(name)
		}
	}
}
