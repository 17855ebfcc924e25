package watch

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/wait"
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
//
// Invariants:
//   - Each topic has a subscriber, and each part a subscriber or a tail.
//   - An answer counts only if it is to the latest poll of its partition, and continues from the
//     position of that partition.
//   - A subscriber joins a partition only when the filter of the latest poll has its prefix. So a
//     growing segment has every change with the prefix up to the position of the partition.
type hub struct {
	// edited receives a value when the prefixes or the partitions of the watches have changed.
	edited chan struct{}
	// ready is announced when subscribers may be able to join a partition.
	ready wait.Broadcast

	mu     sync.Mutex
	topics map[string]*topic
	parts  map[int]*part
	filter *filter
	// stale is set if the filter differs from the topics.
	stale bool
	// grown is set if the polls under way lack a prefix, a partition or a tail.
	grown bool
	// polls is the number of the last poll.
	polls uint64
	// heard is the time of the last answer of any primary.
	heard time.Time
	// logged is the size of the entries since the last early renewal, and renewed its time.
	logged  int
	renewed time.Time
}

// topic is a prefix that is watched.
type topic struct {
	// since is the version of the first filter that has the prefix.
	since       uint64
	subscribers map[*subscriber]struct{}
}

// part is a partition that is watched.
type part struct {
	// readers counts the subscribers and the tail.
	readers int
	// tail may be nil.
	tail *Tail
	// at is how far the changes were passed on. It is unknown until a primary has answered.
	at partition.Position
	// poll is the number of the only poll whose answer counts, and filterVersion that of its filter.
	poll          uint64
	filterVersion uint64
}

func newHub() *hub {
	return &hub{
		edited: make(chan struct{}, 1),
		topics: map[string]*topic{},
		parts:  map[int]*part{},
		filter: newFilter(0, nil),
	}
}

// signal fills a channel with one slot, unless it is full.
func signal(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// subscribe adds a watch. The partitions are sorted.
func (h *hub) subscribe(prefix string, partitions []int) *subscriber {
	s := &subscriber{
		prefix:     prefix,
		partitions: partitions,
		segments:   make([]segment, len(partitions)),
		wake:       make(chan struct{}, 1),
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.topics[prefix] == nil {
		h.topics[prefix] = &topic{since: h.filter.version + 1, subscribers: map[*subscriber]struct{}{}}
		h.stale = true
		h.grown = true
	}
	h.topics[prefix].subscribers[s] = struct{}{}
	for _, id := range partitions {
		h.addReader(id)
	}
	if h.grown {
		signal(h.edited)
	}
	return s
}

func (h *hub) unsubscribe(s *subscriber) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.topics[s.prefix]
	delete(t.subscribers, s)
	if len(t.subscribers) == 0 {
		delete(h.topics, s.prefix)
		h.stale = true
	}
	for _, id := range s.partitions {
		h.removeReader(id)
	}
	signal(h.edited)
}

// addReader counts one more reader of a partition. The caller holds the lock.
func (h *hub) addReader(id int) *part {
	p := h.parts[id]
	if p == nil {
		p = &part{}
		h.parts[id] = p
		h.grown = true
	}
	p.readers++
	return p
}

// removeReader undoes addReader. The caller holds the lock.
func (h *hub) removeReader(id int) {
	p := h.parts[id]
	p.readers--
	if p.readers == 0 {
		delete(h.parts, id)
	}
}

// publish brings the filter up to date. It returns the watched partitions in order, and whether
// the polls that are under way lack something.
func (h *hub) publish() (partitions []int, grown bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stale {
		h.filter = newFilter(h.filter.version+1, slices.Collect(maps.Keys(h.topics)))
		h.stale = false
	}
	grown = h.grown
	h.grown = false
	return slices.Sorted(maps.Keys(h.parts)), grown
}

// beginPoll returns the number of a new poll for some partitions, and what it asks for. Earlier
// polls for them no longer count.
func (h *hub) beginPoll(partitions []int) (poll uint64, f *filter, after []progress) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.polls++
	for _, id := range partitions {
		p := h.parts[id]
		if p == nil {
			continue
		}
		if p.filterVersion != h.filter.version {
			h.ready.Notify()
		}
		p.poll = h.polls
		p.filterVersion = h.filter.version
		after = append(after, progress{Partition: id, At: p.at, Tail: p.tail != nil})
	}
	return h.polls, h.filter, after
}

// deliver passes the answers to a poll on to the watches and tails.
func (h *hub) deliver(poll uint64, answers []changesAnswer, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.heard = now
	for _, a := range answers {
		p := h.parts[a.Partition]
		if p == nil || p.poll != poll || p.at != a.From {
			continue
		}
		if p.tail != nil {
			p.tail.deliver(a, now)
		}
		if a.Gone { // each watch finds out whether its own position is gone
			h.each(func(s *subscriber) { s.interrupt(a.Partition, p.at) })
			p.at = partition.Position{}
			continue
		}
		if isUnknown(p.at) {
			h.ready.Notify()
		} else if a.To.Epoch != p.at.Epoch {
			h.logged = renewLogged // the log of a new primary may not reach back to older cursors
		}
		h.dispatch(a)
		p.at = a.To
		h.logged += a.Logged
	}
	if h.logged >= renewLogged && now.Sub(h.renewed) >= changesWait {
		h.renewCursors(now)
	}
}

// renewCursors makes all watches send an event. The caller holds the lock.
func (h *hub) renewCursors(now time.Time) {
	h.logged = 0
	h.renewed = now
	h.each(func(s *subscriber) {
		s.renew = true
		signal(s.wake)
	})
}

func (h *hub) each(f func(*subscriber)) {
	for _, t := range h.topics {
		for s := range t.subscribers {
			f(s)
		}
	}
}

// dispatch queues the changes of an answer for the watches that they match. The watches of one
// prefix share the memory. The caller holds the lock.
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
		size := changeBytes(changes)
		for s := range t.subscribers {
			if s.queued >= maxQueued {
				s.interrupt(a.Partition, a.From)
			} else {
				s.enqueue(a.Partition, changes, size)
			}
		}
	}
}

// changeBytes returns about how much memory some changes take.
func changeBytes(changes []api.Change) (size int) {
	for _, c := range changes {
		size += len(c.Key) + len(c.Value) + changeOverhead
	}
	return size
}
