package collection

import "iter"

// List is a sequence of elements. An entry has no key. Positions count from 0, and a range includes
// its beginning and not its end.
type List struct{ *Collection }

// At returns the element at a position below Len.
func (l List) At(position int) []byte { return l.trees[0].at(position).value }

// Insert adds an element before a position. Len stands for the end.
func (l List) Insert(position int, element []byte) {
	if l.admit(len(element)) {
		l.trees[0].insert(position, entry{value: element})
	}
}

// Replace overwrites the element at a position below Len.
func (l List) Replace(position int, element []byte) {
	if l.admit(len(element)) {
		l.trees[0].replace(position, entry{value: element})
	}
}

// Remove removes a range.
func (l List) Remove(from, to int) { l.trees[0].remove(from, to) }

// Span is a range of positions.
type Span struct{ From, To int }

// RemoveSpans removes ranges, which must be in falling order, so that no removal moves the next range.
func (l List) RemoveSpans(spans []Span) {
	if l.areFew(len(spans)) {
		for _, span := range spans {
			l.Remove(span.From, span.To)
		}
		return
	}
	path := func(k int) path { return path{position: spans[k].From} }
	l.trees[0].visitBatches(len(spans), path, func(k int) bool {
		l.Remove(spans[k].From, spans[k].To)
		return true
	})
}

// Keep removes all but a range, which must be within the list.
func (l List) Keep(from, to int) {
	l.changed = true // Redis counts it as a write
	l.Remove(to, l.Len())
	l.Remove(0, from)
}

// Range yields the positions and elements of a range. The caller must not change the list meanwhile.
func (l List) Range(from, to int, reverse bool) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for position, e := range l.trees[0].walk(from, to, reverse) {
			if !yield(position, e.value) {
				return
			}
		}
	}
}
