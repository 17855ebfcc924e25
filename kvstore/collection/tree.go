package collection

import (
	"bytes"
	"iter"
	"sort"
)

// tree is a B+tree. Its entries are in the order of their keys, or in any order if they have none.
// Positions count from 0, and a range includes its beginning and not its end.
//
// This file reads a tree, and change.go changes it.
type tree struct {
	c    *Collection
	root *node
}

func (t *tree) len() int {
	if t.c.err != nil {
		return 0
	}
	return t.root.count()
}

// read returns the node of a child, or nil after a failure. wanted is what the caller looks for in the parent.
func (t *tree) read(parent *node, i int, wanted Hint) *node {
	if t.c.err != nil {
		return nil
	}
	t.c.visits++
	child := &parent.children[i]
	if child.node != nil && child.node.isPacked() {
		n := decodePage(child.node.stored)
		n.unsaved = true
		return n
	}
	if child.node != nil {
		return child.node
	}
	if t.c.hint == nil {
		t.c.hint = new(Hint)
	}
	hint := t.c.hint
	*hint = wanted
	hint.parent = parent
	hint.child = i
	hint.expected = t.c.expected
	data, err := t.c.pages.Page(PageID{Generation: t.c.generation, Number: child.page}, hint)
	if err != nil {
		t.c.fail(err)
		return nil
	}
	n := decodePage(data)
	if n == nil || n.items() == 0 || n.height != parent.height-1 || n.count() != child.count {
		t.c.fail(ErrDamaged)
		return nil
	}
	return n
}

// load is like read, and keeps the node in memory until the next [Collection.tidy]. Only such a node may
// be changed.
func (t *tree) load(parent *node, i int, wanted Hint) *node {
	n := t.read(parent, i, wanted)
	if n == nil {
		return nil
	}
	if n != parent.children[i].node {
		parent.children[i].node = n
		t.c.grow(len(n.stored) + (n.items()+1)*itemMemory)
	}
	if t.c.budget != nil {
		t.c.budget.recent = n
	}
	return n
}

// childFor returns the child in which a key belongs. Where a low is cut short, the child's first key decides.
func (t *tree) childFor(n *node, key []byte) int {
	last := n.lastChildFor(key)
	first := last
	for first > 0 && len(n.children[first].low) == maxLowBytes && bytes.HasPrefix(key, n.children[first].low) {
		first--
	}
	isAbove := func(i int) bool { return bytes.Compare(t.firstKey(n, first+1+i), key) > 0 }
	return first + sort.Search(last-first, isAbove)
}

// firstKey returns the first key below a child, or nil after a failure.
func (t *tree) firstKey(parent *node, i int) []byte {
	n := t.load(parent, i, forChild(parent, i))
	switch {
	case n == nil:
		return nil
	case n.isLeaf():
		return n.entries[0].key
	default:
		return t.firstKey(n, 0)
	}
}

// find returns the number of entries below a key, and the value of the key if it has one.
func (t *tree) find(key []byte) (position int, value []byte, found bool) {
	t.c.tidy()
	n := t.root
	for n != nil && !n.isLeaf() {
		i := t.childFor(n, key)
		position += n.countBefore(i)
		n = t.load(n, i, forKey(key))
	}
	if t.c.err != nil {
		return 0, nil, false
	}
	i, found := n.search(key)
	if found {
		value = n.entries[i].value
	}
	return position + i, value, found
}

// at returns the entry at a position, which must exist. It is empty after a failure.
func (t *tree) at(position int) entry {
	t.c.tidy()
	n := t.root
	for n != nil && !n.isLeaf() {
		i, within := n.childAt(position)
		n = t.load(n, i, forRange(position, position+1))
		position = within
	}
	if t.c.err != nil {
		return entry{}
	}
	return n.entries[position]
}

// walk yields the entries of a range with their positions. It keeps no pages in memory. The caller
// must not change the tree meanwhile.
func (t *tree) walk(from, to int, reverse bool) iter.Seq2[int, entry] {
	return func(yield func(int, entry) bool) {
		w := walker{tree: t, from: max(from, 0), to: min(to, t.len()), reverse: reverse}
		w.visit(t.root, 0, yield)
	}
}

// walker is the state of a walk.
type walker struct {
	*tree
	from, to int
	reverse  bool
	// passed is the number of entries so far.
	passed int
}

// minLookahead is the number of entries that a hint names at the beginning of a walk. Many walks
// end early, so hints grow with the entries that the walk has passed.
const minLookahead = 128

// visit yields the entries of a subtree that begins at a position. It returns false if the walk has ended.
func (w *walker) visit(n *node, first int, yield func(int, entry) bool) bool {
	count := n.count()
	for {
		position, more := w.next()
		within := position - first
		switch {
		case !more || w.c.err != nil:
			return false
		case within < 0 || within >= count:
			return true
		case n.isLeaf():
			w.passed++
			if !yield(position, n.entries[within]) {
				return false
			}
		default:
			i, inChild := n.childAt(within)
			child := w.read(n, i, w.ahead(within))
			if child == nil {
				return false
			}
			isTemporary := child != n.children[i].node
			goesOn := w.visit(child, position-inChild, yield)
			if isTemporary {
				child.recycle()
			}
			if !goesOn {
				return false
			}
		}
	}
}

// next returns the position of the next entry, if there is one.
func (w *walker) next() (position int, more bool) {
	more = w.passed < w.to-w.from
	if w.reverse {
		return w.to - 1 - w.passed, more
	}
	return w.from + w.passed, more
}

// ahead returns the hint for the next entries, of which the first is at a position in the parent.
func (w *walker) ahead(position int) Hint {
	left := w.to - w.from - w.passed
	count := min(left, max(minLookahead, 4*w.passed))
	if w.reverse {
		hint := forRange(max(0, position+1-count), position+1)
		hint.reverse = true
		return hint
	}
	return forRange(position, position+count)
}
