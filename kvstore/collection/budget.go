package collection

import (
	"math"
)

// This file bounds the memory of a command. It may look up a million members in a collection of many
// gigabytes, so it cannot keep all the nodes that it has read.

// Limits are the sizes, in bytes, that one command may reach.
type Limits struct {
	// Element limits an element that is added, together with its field.
	Element int
	// Written limits the pages that the command changes. This package stops a command that is sure to pass
	// it, and leaves the exact check to the caller of [Collection.Flush].
	Written int
	// Read is the limit that the [Pages] have for all reads together.
	Read int64
	// Cached is about how much memory the decoded nodes may take.
	Cached int
	// Guesses lets a command fail as soon as it will probably pass a limit. It is set if the command is then
	// repeated with higher limits, so that a wrong guess only costs time.
	Guesses bool
}

// Budget holds the collections of one command to their common [Limits], and then those of the next command.
// A collection without a budget keeps all nodes that it has looked up or changed, and takes elements up to
// [MaxElementBytes].
type Budget struct {
	Limits
	// users are the collections that hold nodes or have failed.
	users []*Collection
	// fewUsers is the memory for the first users, so that most commands need no allocation.
	fewUsers [2]*Collection
	// grown is the memory that their nodes have gained since the last [Collection.tidy].
	grown int
	// recent is the node that was loaded last. It stays in memory, because a write usually follows a
	// lookup of the same leaf, which may be huge.
	recent *node
}

// LimitTo makes the collection share a budget. It comes before all other calls.
func (c *Collection) LimitTo(b *Budget) { c.budget = b }

// limits returns the limits of the budget, or the widest ones if there is none.
func (c *Collection) limits() *Limits {
	if c.budget == nil {
		return &unlimited
	}
	return &c.budget.Limits
}

var unlimited = Limits{Element: MaxElementBytes, Written: math.MaxInt, Read: math.MaxInt64, Cached: math.MaxInt}

// grow records that the nodes of the collection take more memory.
func (c *Collection) grow(bytes int) {
	b := c.budget
	if b == nil {
		return
	}
	b.grown += bytes
	if c.isUser {
		return
	}
	if b.users == nil {
		b.users = b.fewUsers[:0]
	}
	b.users = append(b.users, c)
	c.isUser = true
}

// tidy frees the nodes of all collections of the budget if they take too much memory. It fails if their
// changes have become too large. No change of a tree may be under way.
func (c *Collection) tidy() {
	b := c.budget
	if b == nil || b.grown <= b.Cached || c.err != nil {
		return
	}
	b.grown = 0
	// Inner nodes are few, and the next lookups need them. So they stay if there is room.
	result := b.sweep(true)
	if result.innerMemory > b.Cached/2 {
		result = b.sweep(false)
	}
	if result.written > b.Written {
		c.fail(ErrLargeChange)
	}
}

// sweep is one pass over the nodes in memory. It drops the unchanged ones, and packs the changed leaves.
type sweep struct {
	keepsInner bool
	recent     *node
	// innerMemory is the memory of the roots and inner nodes that stay. written is a lower bound for the
	// cost of storing the changes.
	innerMemory, written int
}

func (b *Budget) sweep(keepsInner bool) sweep {
	s := sweep{keepsInner: keepsInner, recent: b.recent}
	users := b.users[:0]
	for _, c := range b.users {
		c.isUser = c.changed || c.isIdle || c.err != nil
		for i := range c.trees {
			if s.below(c.trees[i].root) {
				c.isUser = true
			}
		}
		s.written += len(c.dropped) * pageOverhead
		if c.isUser {
			users = append(users, c)
		}
	}
	clear(b.users[len(users):])
	b.users = users
	return s
}

// below sweeps the children of a node, and reports whether any of them stays in memory.
func (s *sweep) below(parent *node) (holds bool) {
	for i := range parent.children {
		child := &parent.children[i]
		if child.node != nil {
			child.node = s.shrink(child.node)
		}
		holds = holds || child.node != nil
	}
	if holds {
		s.innerMemory += parent.items() * itemMemory
	}
	return holds
}

// shrink returns what must stay in memory of a node, or nil if its page can be read again.
func (s *sweep) shrink(n *node) *node {
	if !n.isLeaf() {
		holds := s.below(n)
		if !holds && !n.hasChanges() && !s.keepsInner {
			return nil
		}
		if !holds {
			s.innerMemory += n.items() * itemMemory
		}
		return n
	}
	if n == s.recent {
		return n
	}
	data, changed := n.encodeIfChanged()
	if !changed {
		return nil
	}
	s.written += len(data) + pageOverhead
	if n.isPacked() {
		return n
	}
	return packedLeaf(data)
}

const (
	// itemMemory is the memory of a decoded entry or child, without its bytes.
	itemMemory = 48
	// pageOverhead is the least that the write of a page costs beyond its data.
	pageOverhead = 64
)

// leastCost returns a lower bound for the cost of storing an entry whose key and value have this many
// bytes. That includes its share of the overhead of its page.
func leastCost(bytes int) int {
	encoded := bytes + 2
	share := min(max(encoded, maxNodeBytes/maxEntries), maxNodeBytes)
	return encoded + pageOverhead*share/maxNodeBytes
}

// Meter adds up the sizes of elements while a command goes through them, and tells it when to give up.
type Meter struct {
	// Limit is the most bytes that the elements may have together.
	Limit int64
	// Expected is the number of elements that the command expects. If Guesses is set, the meter estimates
	// their total size from the first ones: see [Limits.Guesses].
	Expected int
	Guesses  bool

	elements, bytes int64
}

// A [Meter] guesses once it has seen minSample elements, and the part 1/samplePart of its limit.
const (
	minSample  = 16
	samplePart = 8
)

// Add counts an element, and reports whether the command may go on.
func (m *Meter) Add(bytes int) bool {
	m.elements++
	m.bytes += int64(bytes)
	if m.Guesses && m.elements >= minSample && m.bytes > m.Limit/samplePart {
		estimate := m.bytes / m.elements * int64(m.Expected)
		return max(estimate, m.bytes) <= m.Limit
	}
	return m.bytes <= m.Limit
}
