package collection

import "slices"

// This file changes a tree. A change marks the nodes on its path, and then splits or merges them.

// place is where a write goes: to the key of its entry, or else to a position.
type place struct {
	byKey    bool
	position int
	// replaces is set if the entry at the position is overwritten.
	replaces bool
}

// put adds an entry, or replaces the one with its key. It reports whether the key is new.
func (t *tree) put(e entry) bool { return t.write(place{byKey: true}, e) }

// insert adds an entry before a position, which may be the end.
func (t *tree) insert(position int, e entry) { t.write(place{position: position}, e) }

// replace overwrites the entry at a position, which must exist.
func (t *tree) replace(position int, e entry) { t.write(place{position: position, replaces: true}, e) }

func (t *tree) write(p place, e entry) (added bool) {
	t.c.tidy()
	if t.c.err != nil {
		return false
	}
	t.c.changed = true
	t.c.grow(itemMemory + len(e.key) + len(e.value))
	added, item := t.writeBelow(t.root, p, e)
	for t.outgrowsRoot() {
		old := t.root
		old.dirty = true
		old.stored = nil
		t.root = &node{height: old.height + 1, children: []child{{count: old.count(), node: old}}}
		item = split(t.root, 0, item)
	}
	return added
}

// outgrowsRoot reports whether the items of the root must move to pages.
func (t *tree) outgrowsRoot() bool {
	root := t.root
	if !root.isLeaf() {
		return root.needsSplit()
	}
	return root.needsSplit() && root.fill() > maxInlineFill || root.size() > maxRootBytes
}

// writeBelow writes an entry to a subtree. It returns the item of the node that has received it.
func (t *tree) writeBelow(n *node, p place, e entry) (added bool, item int) {
	if n.isLeaf() {
		return writeToLeaf(n, p, e)
	}
	var i int
	var wanted Hint
	if p.byKey {
		i = t.childFor(n, e.key)
		wanted = forKey(e.key)
	} else {
		last := min(p.position, n.count()-1)
		wanted = forRange(last, last+1)
		i, p.position = n.childAt(p.position)
	}
	child := t.load(n, i, wanted)
	if child == nil {
		return false, 0
	}
	n.isAboveChange = true
	added, item = t.writeBelow(child, p, e)
	if added {
		n.children[i].count++
		n.dirty = true
	}
	if !child.dirty {
		return added, i // it has not grown
	}
	return added, split(n, i, item)
}

func writeToLeaf(n *node, p place, e entry) (added bool, item int) {
	if p.byKey {
		p.position, p.replaces = n.search(e.key)
	}
	n.dirty = true
	if p.replaces {
		n.entries[p.position] = e
	} else {
		n.entries = slices.Insert(n.entries, p.position, e)
	}
	return !p.replaces, p.position
}

// split divides a child until its parts fit their limits. It returns the part that has the written item.
//
// A queue grows at its ends. So an item at either end gets a new page, and the old one stays full and unchanged.
func split(parent *node, i, written int) int {
	left := parent.children[i].node
	if !left.needsSplit() {
		return i
	}
	at := left.items() / 2
	switch written {
	case 0:
		at = 1
	case left.items() - 1:
		at = written
	}
	right, low := left.cut(at)
	parent.children[i].count = left.count()
	parent.children = slices.Insert(parent.children, i+1, child{count: right.count(), low: low, node: right})
	parent.dirty = true
	if written == 0 {
		parent.children[i+1].page = parent.children[i].page
		parent.children[i].page = 0
		right.stored = left.stored
		right.unsaved = left.unsaved
		left.stored = nil
	}

	if written >= at {
		part := split(parent, i+1, written-at)
		before := len(parent.children)
		split(parent, i, -1)
		return part + len(parent.children) - before
	}
	split(parent, i+1, -1)
	return split(parent, i, written)
}

// delete removes the entry with a key. It returns the value, if there was one.
func (t *tree) delete(key []byte) (value []byte, found bool) {
	position, value, found := t.find(key)
	if found {
		t.remove(position, position+1)
	}
	return value, found
}

// remove removes the entries of a range.
func (t *tree) remove(from, to int) {
	t.c.tidy()
	from = max(from, 0)
	to = min(to, t.len())
	if from >= to {
		return
	}
	t.c.changed = true
	t.removeBelow(t.root, from, to)
	if t.root.items() == 0 {
		t.root = new(node)
	}
	for len(t.root.children) == 1 {
		only := t.load(t.root, 0, forChild(t.root, 0))
		if only == nil || only.size() > maxRootBytes {
			return
		}
		t.dropPage(t.root.children[0].page)
		t.root = only
	}
}

// removeBelow removes a range from a subtree, of which only a root may lose all entries.
func (t *tree) removeBelow(n *node, from, to int) {
	n.dirty = true
	if n.isLeaf() {
		n.entries = slices.Delete(n.entries, from, to)
		return
	}

	var shrunk []*node
	end := n.count()
	for i := len(n.children) - 1; i >= 0 && end > from; i-- {
		count := n.children[i].count
		begin := end - count
		first := max(from, begin)
		last := min(to, end)
		end = begin
		switch {
		case first >= last: // the range ends before this child
		case last-first == count:
			t.dropSubtree(n, i)
			n.children = slices.Delete(n.children, i, i+1)
		default:
			child := t.load(n, i, forRange(first, first+1))
			if child == nil {
				return
			}
			t.removeBelow(child, first-begin, last-begin)
			n.children[i].count -= last - first
			shrunk = append(shrunk, child)
		}
	}
	for _, small := range shrunk {
		t.mergeIfSmall(n, small)
	}
}

// The fill of a node below which it is merged, and the most that the result may have.
const (
	smallFill  = 25
	mergedFill = 90
)

// mergeIfSmall merges a child that has become small with a neighbor, if they fit into one page.
func (t *tree) mergeIfSmall(parent, small *node) {
	i := slices.IndexFunc(parent.children, func(c child) bool { return c.node == small })
	if i < 0 || len(parent.children) < 2 || small.fill() >= smallFill {
		return
	}
	i = max(0, i-1)
	left := t.load(parent, i, forChild(parent, i))
	right := t.load(parent, i+1, forChild(parent, i+1))
	if t.c.err != nil || left.fill()+right.fill() > mergedFill {
		return
	}
	left.absorb(right, parent.children[i+1].low)
	parent.children[i].count = left.count()
	t.dropPage(parent.children[i+1].page)
	parent.children = slices.Delete(parent.children, i+1, i+2)
}

// dropSubtree drops the pages of a child. It reads no leaves, and leaves a large subtree to the caller. So
// the removal of a range takes the same time at any length.
func (t *tree) dropSubtree(parent *node, i int) {
	if t.c.replaced {
		return
	}
	if child := &parent.children[i]; parent.height > 1 && child.node == nil && child.count > maxChildren {
		t.c.cut = append(t.c.cut, child.page)
		return
	}
	t.dropPage(parent.children[i].page)
	if parent.height == 1 {
		return
	}
	n := t.read(parent, i, forChild(parent, i))
	if n == nil {
		return
	}
	for k := range n.children {
		t.dropSubtree(n, k)
	}
}

func (t *tree) dropPage(number uint64) {
	if number != 0 {
		t.c.dropped = append(t.c.dropped, number)
	}
}

// detach reads all pages below a node, and marks them as not stored. It keeps the leaves packed.
func (t *tree) detach(parent *node, copied *Meter) {
	for i := range parent.children {
		n := t.read(parent, i, forRange(parent.countBefore(i), parent.count()))
		if n == nil {
			return
		}
		if !n.isLeaf() {
			parent.children[i].node = n
			n.unsaved = true
			t.detach(n, copied)
			continue
		}
		for _, e := range n.entries {
			if !copied.Add(leastCost(len(e.key) + len(e.value))) {
				t.c.fail(ErrLargeChange)
			}
		}
		parent.children[i].node = packedLeaf(n.encode())
	}
}
