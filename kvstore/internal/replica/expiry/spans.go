package expiry

import (
	"slices"
	"sort"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

const (
	// spanKeys is the most keys that a [span] has just after it was read from the storage.
	spanKeys = 256
	// maxSpanKeys is the size at which a [span] that has grown is read and divided at once, if it
	// has a key with an expiry. Otherwise that key's deletion would have to wait for a long read.
	maxSpanKeys = 4 * spanKeys
)

// span is a range of neighboring keys in the storage, from the key from up to the beginning of the
// next span. It stands in for their timers, and knows only the earliest expiry among them. For
// example, if "user:100" to "user:355" all expire tomorrow, one span remembers when to read them
// again.
type span struct {
	slot
	from string
	// earliest is a time before which no key of the [span] expires, except keys that have their own
	// timer. It is 0 if nothing is known, so that the span is read at once.
	earliest uint64
	// size estimates the number of keys. It may be too high, because it counts each write as a new
	// key.
	size int32
	// deletionsLeft is how many more of the [span]'s keys may be deleted before it is read again.
	// That read finds out whether the span has become small enough to be merged with a neighbor.
	deletionsLeft int32
	// overdue is set while the span is in [spans.overdue] or is being read.
	overdue bool
}

// lower records that a key of the [span] may expire at this time.
func (s *span) lower(expires uint64) { s.earliest = min(s.earliest, expires) }

// written updates the [span] for a write of one of its keys, which has reached the storage at the
// time now.
func (s *span) written(kind effect.Kind, now uint64) {
	switch {
	case kind == effect.Set:
		s.size++
	case s.deletionsLeft > 0:
		s.deletionsLeft--
	default:
		// Many keys are gone, so the [span] may be small enough to be merged with a neighbor. Only
		// a read can show that, and an earlier expiry makes one due. It can wait for a while,
		// because more deletions are likely to follow.
		s.lower(now + horizon)
	}
}

// spans is the list of the spans of one replica. Together they cover all possible keys, without
// overlap.
type spans struct {
	// all are sorted by key. The first one begins with the empty key.
	all []*span
	// Each [span] with an expiry is in one of three places: in waiting until its time comes, then
	// in overdue, with the newest last, and then in reading while its keys are read from the
	// storage.
	waiting queue[*span]
	overdue []*span
	reading *span
}

// newSpans returns the spans for a replica of which nothing is known: one [span] that covers all
// keys, and is due at once.
func newSpans() *spans {
	s := &spans{all: []*span{{}}}
	s.enqueue(s.all[0])
	return s
}

// find returns the index in s.all of the [span] that covers a key. It searches from the index start
// on, so the key must not be in an earlier span.
func (s *spans) find(key []byte, start int) int {
	later := s.all[start+1:]
	if len(later) == 0 || string(key) < later[0].from {
		return start
	}
	return start + sort.Search(len(later), func(i int) bool { return string(key) < later[i].from })
}

// enqueue plans the next read of a [span] after the span has changed. It is read at its earliest
// expiry, or at once if it has grown too large. A span without an expiry is not read.
func (s *spans) enqueue(sp *span) {
	sp.size = min(sp.size, maxSpanKeys)
	at := sp.earliest
	if sp.size == maxSpanKeys {
		at = 0
	}
	if sp.earliest != never && !sp.overdue && (sp.place == 0 || sp.at != at) {
		s.waiting.set(sp, at)
	}
}

// next returns when the next [span] is due.
func (s *spans) next() uint64 {
	if len(s.overdue) > 0 {
		return 0
	}
	return s.waiting.next()
}

// begin chooses the next [span] to read from the storage, and returns an empty [reading] for it, or
// nil if no span is due. It chooses the span that has become due last, so that a new expiry need
// not wait for a backlog of old ones.
func (s *spans) begin(now uint64) *reading {
	for s.waiting.next() <= now {
		sp := s.waiting.take()
		sp.overdue = true
		s.overdue = append(s.overdue, sp)
	}
	if len(s.overdue) == 0 {
		return nil
	}
	sp := pop(&s.overdue)
	r := &reading{of: s, before: *sp, pieces: []piece{{from: sp.from}}}
	if i := s.find([]byte(sp.from), 0); i+1 < len(s.all) {
		r.to = s.all[i+1].from
	}
	s.reading = sp
	// The reading will replace what the span knew. Meanwhile the span records only the writes that
	// reach the storage during the reading, which [spans.end] adds to the result.
	sp.earliest = never
	sp.size = 0
	sp.deletionsLeft = 0
	return r
}

// end replaces the [span] that was being read by parts, the spans that the reading has produced.
// The reading may have missed writes that reached the storage while it ran. The old span has
// recorded their number and their earliest expiry, but not their keys. Any part could have them, so
// each gets both figures.
func (s *spans) end(parts []*span) {
	old := s.reading
	s.reading = nil
	for _, sp := range parts {
		sp.lower(old.earliest)
		sp.size += old.size
	}
	i := s.find([]byte(old.from), 0)
	s.all = slices.Replace(s.all, i, i+1, parts...)
	for _, sp := range parts {
		s.enqueue(sp)
	}
	s.merge(i + len(parts))
	s.merge(i)
}

// merge joins the [span] at an index to the one before it, if both are small. Spans would otherwise
// remain when their keys are gone.
func (s *spans) merge(i int) {
	if i == 0 || i >= len(s.all) {
		return
	}
	left := s.all[i-1]
	right := s.all[i]
	if left.size+right.size > spanKeys || left.overdue || right.overdue {
		return
	}
	left.size += right.size
	left.deletionsLeft += right.deletionsLeft
	left.lower(right.earliest)
	s.waiting.remove(right)
	s.all = slices.Delete(s.all, i, i+1)
	s.enqueue(left)
}
