package collection

import (
	"errors"
	"iter"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// A collection is damaged if one of its pages is missing or invalid. Commands fail when they reach
// that page. This file finds such damage, and reads the elements that are left.

// Health is the result of [Collection.Check].
type Health struct {
	// Damaged is set if a page cannot be read.
	Damaged bool
	// Readable is the number of elements that are left. A sorted set has each element in both of its
	// trees. So it is damaged and loses no element if only one tree lacks pages.
	Readable int
	// tree is the index of the tree that has these elements.
	tree int
}

// Check reads all pages, and keeps none in memory. The error is that of the [Pages].
func (c *Collection) Check() (Health, error) {
	var h Health
	for i := range c.trees {
		t := &c.trees[i]
		readable := 0
		t.visitReadable(t.root, func(entry) bool {
			readable++
			return true
		})
		if readable < t.root.count() {
			h.Damaged = true
		}
		if readable > h.Readable {
			h.Readable = readable
			h.tree = i
		}
	}
	return h, c.err
}

// ReadableElements is like [Collection.Elements], but passes over the pages that cannot be read.
// h is the result of [Collection.Check].
func (c *Collection) ReadableElements(h Health) iter.Seq[Element] {
	if !h.Damaged {
		return c.Elements()
	}
	return func(yield func(Element) bool) {
		t := &c.trees[h.tree]
		t.visitReadable(t.root, func(e entry) bool {
			if c.kind == valuetype.SortedSet && t == (SortedSet{c}).byName() {
				scored := fromNameEntry(e)
				e = scoreEntry(scored.Score, scored.Member)
			}
			return yield(c.elementOf(e))
		})
	}
}

// visitReadable calls visit for the entries below a node whose pages can be read. It returns false
// if visit has done so, or if the [Pages] have failed.
func (t *tree) visitReadable(n *node, visit func(entry) bool) bool {
	for _, e := range n.entries {
		if !visit(e) {
			return false
		}
	}
	for i := range n.children {
		child := t.read(n, i, forChild(n, i))
		if errors.Is(t.c.err, ErrDamaged) {
			t.c.err = nil
			continue
		}
		if child == nil || !t.visitReadable(child, visit) {
			return false
		}
	}
	return true
}
