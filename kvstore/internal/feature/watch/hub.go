package watch

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// maxQueued is the size of the changes that may wait for one watch. A slower watch reads the
	// later ones from the log.
	maxQueued = 2 << 20
	// renewLogged is the size of the log entries after which all watches renew their cursors
	// early, at most once in changesWait. It is an eighth of what the log keeps by default.
	renewLogged = 32 << 20
)

// hub passes the changes that the feeds of a node receive to its watches. It keeps one position
// for each partition, so a change costs nothing for a watch that it does not match. It does no I/O.
type hub struct {
	// edited receives a value when the prefixes or the partitions of the watches have changed.
	edited chan struct{}
	// ready is announced when watches may be able to join a partition.
	ready engine.Changes

	mu     sync.Mutex
	topics map[string]*topic
	parts  map[int]*part
	filter *filter
	// stale is set if the filter differs from the topics. grown is set if the feeds lack something.
	stale, grown bool
	requests     uint64
	// heard is the time of the last answer of any primary.
	heard time.Time
	// logged is the size of the entries since the last early renewal, and renewed its time.
	logged  int
	renewed time.Time
}

// topic is a prefix that is watched.
type topic struct {
	// since is the version of the first filter that has the prefix.
	since uint64
	subs  map[*subscription]struct{}
}

// part is a partition that is watched.
type part struct {
	// subs counts the watches and the tail. tail may be nil.
	subs int
	tail *Tail
	// at is how far the changes were passed on. It is zero until a primary has answered.
	at partition.Position
	// request is the only request whose answer counts, and version that of its filter.
	request, version uint64
}

func newHub() *hub {
	return &hub{edited: make(chan struct{}, 1), topics: map[string]*topic{}, parts: map[int]*part{}, filter: newFilter(0, nil)}
}

func signal(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

func (h *hub) subscribe(prefix string, partitions []int) *subscription {
	s := &subscription{prefix: prefix, partitions: partitions, segments: make([]segment, len(partitions)), wake: make(chan struct{}, 1)}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.topics[prefix] == nil {
		h.topics[prefix] = &topic{since: h.filter.version + 1, subs: map[*subscription]struct{}{}}
		h.stale, h.grown = true, true
	}
	h.topics[prefix].subs[s] = struct{}{}
	for _, id := range partitions {
		h.join(id)
	}
	if h.grown {
		signal(h.edited)
	}
	return s
}

func (h *hub) unsubscribe(s *subscription) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.topics[s.prefix]
	if delete(t.subs, s); len(t.subs) == 0 {
		delete(h.topics, s.prefix)
		h.stale = true
	}
	for _, id := range s.partitions {
		h.leave(id)
	}
	signal(h.edited)
}

// join counts one more reader of a partition.
func (h *hub) join(id int) *part {
	if h.parts[id] == nil {
		h.parts[id], h.grown = &part{}, true
	}
	h.parts[id].subs++
	return h.parts[id]
}

func (h *hub) leave(id int) {
	if h.parts[id].subs--; h.parts[id].subs == 0 {
		delete(h.parts, id)
	}
}

// publish brings the filter up to date. It returns the watched partitions in order, and whether
// the requests that are under way lack a prefix or a partition.
func (h *hub) publish() (partitions []int, grown bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stale {
		h.filter = newFilter(h.filter.version+1, slices.Collect(maps.Keys(h.topics)))
	}
	grown, h.stale, h.grown = h.grown, false, false
	return slices.Sorted(maps.Keys(h.parts)), grown
}

// begin begins a request for some partitions. Earlier requests for them no longer count.
func (h *hub) begin(partitions []int) (request uint64, f *filter, after []progress) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.requests++
	for _, id := range partitions {
		if p := h.parts[id]; p != nil {
			if p.version != h.filter.version {
				h.ready.Announce()
			}
			p.request, p.version = h.requests, h.filter.version
			after = append(after, progress{id, p.at, p.tail != nil})
		}
	}
	return h.requests, h.filter, after
}

// deliver passes the answers to a request on to the watches.
func (h *hub) deliver(request uint64, answers []changesAnswer, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.heard = now
	for _, a := range answers {
		p := h.parts[a.Partition]
		if p == nil || p.request != request || p.at != a.From {
			continue
		}
		p.tail.deliver(a, now)
		if a.Gone { // each watch finds out whether its own position is gone
			h.each(func(s *subscription) { s.interrupt(a.Partition, p.at) })
			p.at = partition.Position{}
			continue
		}
		if p.at == (partition.Position{}) {
			h.ready.Announce()
		} else if a.To.Epoch != p.at.Epoch {
			h.logged = renewLogged // the log of a new primary may not reach back to older cursors
		}
		h.dispatch(a)
		p.at = a.To
		h.logged += a.Logged
	}
	if h.logged >= renewLogged && now.Sub(h.renewed) >= changesWait {
		h.logged, h.renewed = 0, now
		h.each(func(s *subscription) {
			s.renew = true
			signal(s.wake)
		})
	}
}

func (h *hub) each(f func(*subscription)) {
	for _, t := range h.topics {
		for s := range t.subs {
			f(s)
		}
	}
}

// dispatch queues the changes of an answer for the watches that they match. The watches of one
// prefix share the memory.
func (h *hub) dispatch(a changesAnswer) {
	matches := map[*topic][]api.Change{}
	for _, c := range a.Changes {
		for prefix := range h.filter.of(c.Key) {
			if t := h.topics[prefix]; t != nil {
				matches[t] = append(matches[t], c)
			}
		}
	}
	for t, changes := range matches {
		size := 0
		for _, c := range changes {
			size += len(c.Key) + len(c.Value) + changeOverhead
		}
		for s := range t.subs {
			if s.queued >= maxQueued {
				s.interrupt(a.Partition, a.From)
			} else if seg := s.growing(a.Partition); seg != nil {
				seg.changes = append(seg.changes, changes)
				s.queued += size
				signal(s.wake)
			}
		}
	}
}
