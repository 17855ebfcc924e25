package watch

import (
	"iter"
	"slices"
	"sort"
	"strings"
)

// prefixes is an immutable set of prefixes. It finds those of a key with one binary search.
type prefixes struct {
	sorted []string
	// parent has the index of the longest other prefix that each one begins with, or -1.
	parent []int
}

// newPrefixes returns the set of the prefixes in a list. It keeps and changes the list.
func newPrefixes(list []string) *prefixes {
	slices.Sort(list)
	p := &prefixes{sorted: slices.Compact(list)}
	for i, prefix := range p.sorted {
		parent := i - 1
		for parent >= 0 && !strings.HasPrefix(prefix, p.sorted[parent]) {
			parent = p.parent[parent]
		}
		p.parent = append(p.parent, parent)
	}
	return p
}

// longest returns the index of the longest prefix of a key, or -1. Each prefix of the key is
// also one of the last element that is not above the key.
func (p *prefixes) longest(key []byte) int {
	firstAbove := sort.Search(len(p.sorted), func(i int) bool { return p.sorted[i] > string(key) })
	i := firstAbove - 1
	for i >= 0 && !hasPrefix(key, p.sorted[i]) {
		i = p.parent[i]
	}
	return i
}

func hasPrefix(key []byte, prefix string) bool {
	return len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix
}

// of returns all prefixes of a key.
func (p *prefixes) of(key []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := p.longest(key); i >= 0; i = p.parent[i] {
			if !yield(p.sorted[i]) {
				return
			}
		}
	}
}

// common returns the longest string with which all prefixes begin.
func (p *prefixes) common() string {
	if len(p.sorted) == 0 {
		return ""
	}
	first := p.sorted[0]
	last := p.sorted[len(p.sorted)-1]
	n := 0
	for n < len(first) && n < len(last) && first[n] == last[n] {
		n++
	}
	return first[:n]
}
