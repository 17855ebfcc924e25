package scan

import "slices"

// source is a sorted sequence of keys.
type source interface {
	// head returns a key that no remaining key comes before, or nil at the end.
	head() []byte
}

// merge is a heap of the sources that have not ended. The one with the first head is on top.
type merge[S source] struct {
	order   span
	sources []S
}

func newMerge[S source](order span, sources []S) *merge[S] {
	open := slices.DeleteFunc(slices.Clone(sources), func(s S) bool { return s.head() == nil })
	slices.SortFunc(open, func(a, b S) int { return order.compare(a.head(), b.head()) })
	return &merge[S]{order, open}
}

func (m *merge[S]) more() bool { return len(m.sources) > 0 }

func (m *merge[S]) top() S { return m.sources[0] }

// moved restores the order after the head of the top source has changed.
func (m *merge[S]) moved() {
	if last := len(m.sources) - 1; m.top().head() == nil {
		m.sources[0], m.sources = m.sources[last], m.sources[:last]
	}
	for s, i := m.sources, 0; ; {
		first := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(s); child++ {
			if m.order.compare(s[child].head(), s[first].head()) < 0 {
				first = child
			}
		}
		if first == i {
			return
		}
		s[i], s[first], i = s[first], s[i], first
	}
}
