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
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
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
type Tracker struct {
	source     Source
	clusterMap func() *clusterkit.Map
	open       context.Context
	end        context.CancelFunc
	running    sync.WaitGroup

	// mu guards the tracker, its partitions and its clients. Tails report under a lock of their own,
	// so no code calls a tail while it holds mu.
	mu       sync.Mutex
	parts    map[int]*part
	clients  map[*Client]struct{}
	prefixes prefixes
	// remembered and queued are the memory of all reads and of all waiting invalidations, in bytes.
	remembered, queued int
	// checking is set while the goroutine of [Tracker.check] runs.
	checking bool
}

// part is a partition that the tracker follows.
type part struct {
	// started is closed when the start has ended. tail is nil until then, and after a failure.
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
	t := &Tracker{source: source, clusterMap: clusterMap, parts: map[int]*part{}, clients: map[*Client]struct{}{}}
	t.open, t.end = context.WithCancel(context.Background())
	return t
}

// Close ends the tails. The caller closes all clients first.
func (t *Tracker) Close() {
	t.end()
	t.running.Wait()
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
	t.running.Go(func() {
		defer close(p.started)
		ctx, cancel := context.WithTimeout(t.open, startTimeout)
		defer cancel()
		tail, err := t.source.Tail(ctx, id, func(entries []watch.Written) { t.report(p, entries) })
		t.mu.Lock()
		defer t.mu.Unlock()
		if err != nil {
			delete(t.parts, id)
			return
		}
		p.tail = tail
	})
	return p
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
		if all = all && p.followed(); p.tail == nil {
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
			for r := p.reads[string(key)]; r != nil; {
				next := r.next
				if r.client.user.MayUse(database) && !includes(r.since, e.At) {
					r.client.changed(r.key)
				}
				r = next
			}
			name := "" // the clients share it
			for c := range t.prefixes.clientsOf(key) {
				if name == "" {
					name = string(key)
				}
				if c.mayRead(key) && c.user.MayUse(database) && !includes(c.began[p], e.At) {
					c.changed(name)
				}
			}
		}
	}
}
