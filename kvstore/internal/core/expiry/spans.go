package expiry

import (
	"slices"
	"sort"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

const (
	// spanKeys is the number of keys in a span after it was read.
	spanKeys = 256
	// maxSpanKeys is the size from which a span with an expiry is divided ahead of time.
	maxSpanKeys = 4 * spanKeys
)

// span covers the stored keys from one key up to the next span.
type span struct {
	slot
	from string
	// earliest is a time before which no key without a timer expires. It is 0 if that is unknown.
	earliest uint64
	// size is at least the number of keys, because it counts each write as a new key.
	size int32
	// deletionsLeft is how many keys may be deleted before the span is read again, so that it can be merged.
	deletionsLeft int32
	// overdue is set while the span is in [spans.overdue] or is being read.
	overdue bool
}

// lower records that a key of the span may expire at this time.
func (s *span) lower(expires uint64) { s.earliest = min(s.earliest, expires) }

// written counts a write that was stored at this time.
func (s *span) written(kind effect.Kind, now uint64) {
	switch {
	case kind == effect.Set:
		s.size++
	case s.deletionsLeft > 0:
		s.deletionsLeft--
	default:
		s.lower(now + horizon) // not at once, because more deletions are likely to runReplica
	}
}

// spans divides all keys of a partition.
type spans struct {
	// all are sorted by key. The first one begins with the empty key.
	all []*span
	// Each span with an expiry is in waiting, or in overdue with the newest last, or is being read.
	waiting queue[*span]
	overdue []*span
	reading *span
}

// newSpans returns the spans of unknown data.
func newSpans() *spans {
	s := &spans{all: []*span{{}}}
	s.enqueue(s.all[0])
	return s
}

// find returns the index of the span of a key, which is at least start.
func (s *spans) find(key []byte, start int) int {
	later := s.all[start+1:]
	if len(later) == 0 || string(key) < later[0].from {
		return start
	}
	return start + sort.Search(len(later), func(i int) bool { return string(key) < later[i].from })
}

// enqueue updates the time at which a span is read.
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

// next returns when the next span is due.
func (s *spans) next() uint64 {
	if len(s.overdue) > 0 {
		return 0
	}
	return s.waiting.next()
}

// begin begins to read the span that has become due last. It returns nil if none is due.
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
	// From now on, the span collects the writes during the reading.
	sp.earliest = never
	sp.size = 0
	sp.deletionsLeft = 0
	return r
}

// end replaces the span that was read by its parts.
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

// merge joins the span at an index to the one before it, if both are small. Spans would
// otherwise remain when their keys are gone.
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
