package scan

import "slices"

// source is a sorted sequence of keys.
type source interface {
	// nextKey returns a key that no remaining key comes before, or nil at the end.
	nextKey() []byte
}

// merge is a heap of the sources that have not ended. The one whose next key comes first is on top.
//
// Invariant: the next key of sources[i] does not come after those of sources[2i+1] and sources[2i+2].
// The caller advances only the top source, and then calls moved.
type merge[S source] struct {
	order   span
	sources []S
}

func newMerge[S source](order span, sources []S) *merge[S] {
	open := slices.DeleteFunc(slices.Clone(sources), func(s S) bool { return s.nextKey() == nil })
	slices.SortFunc(open, func(a, b S) int { return order.compare(a.nextKey(), b.nextKey()) })
	return &merge[S]{order: order, sources: open}
}

func (m *merge[S]) more() bool { return len(m.sources) > 0 }

func (m *merge[S]) top() S { return m.sources[0] }

// moved restores the order after the next key of the top source has changed.
func (m *merge[S]) moved() {
	if m.top().nextKey() == nil {
		last := len(m.sources) - 1
		m.sources[0] = m.sources[last]
		m.sources = m.sources[:last]
	}
	parent := 0
	for {
		first := m.firstOfFamily(parent)
		if first == parent {
			return
		}
		m.sources[parent], m.sources[first] = m.sources[first], m.sources[parent]
		parent = first
	}
}

// firstOfFamily returns the index of the source whose next key comes first, among a parent and its children.
func (m *merge[S]) firstOfFamily(parent int) int {
	first := parent
	for child := 2*parent + 1; child <= 2*parent+2 && child < len(m.sources); child++ {
		if m.order.compare(m.sources[child].nextKey(), m.sources[first].nextKey()) < 0 {
			first = child
		}
	}
	return first
}
