package collection

import (
	"encoding/binary"
	"slices"
)

// Hint says what a reader of a page looks for: a key, or a range of positions in the page's parent. A
// reader on another node sends it there, and gets all the pages that it will need in one answer.
type Hint struct {
	// The page is this child of the parent.
	parent *node
	child  int
	// expected are the pages that a batch of lookups needs. If the page is among them, the hint names the
	// later ones instead of a key or a range.
	expected []uint64

	byKey    bool
	key      []byte
	from, to int
	reverse  bool
}

func forKey(key []byte) Hint { return Hint{byKey: true, key: key} }

func forRange(from, to int) Hint { return Hint{from: from, to: to} }

// forChild names a child, and little below it.
func forChild(parent *node, i int) Hint {
	first := parent.countBefore(i)
	return forRange(first, first+1)
}

// forPages names some pages of any parents, and nothing below them. It lists them as the children of a
// made-up parent of leaves.
func forPages(numbers []uint64) *Hint {
	parent := &node{height: 1, children: make([]child, len(numbers))}
	for i, number := range numbers {
		parent.children[i] = child{page: number, count: 1}
	}
	return &Hint{parent: parent, to: len(numbers)}
}

// WithSiblings returns a hint for a reader that will probably need the neighbors of the page too. For a leaf,
// it names all children of the parent. For a parent of leaves, it names the page and its later siblings,
// with their leaves. The hint of a walk stays as it is.
func (h *Hint) WithSiblings() Hint {
	isWalk := h.to-h.from > 1
	if isWalk || h.parent.height > 2 {
		return *h
	}
	wider := Hint{parent: h.parent, child: h.child, expected: h.expected, to: h.parent.count()}
	if h.parent.height == 2 {
		wider.from = h.parent.countBefore(h.child)
	}
	return wider
}

// The flags of an encoded hint.
const (
	hintByKey = 1 << iota
	hintReverse
)

// Append appends the encoding of the hint.
//
//	hint = flags | key | from | to | parent
func (h *Hint) Append(dst []byte) []byte {
	if i := slices.Index(h.expected, h.parent.children[h.child].page); i >= 0 {
		h = forPages(h.expected[i:])
	}
	var flags uint64
	if h.byKey {
		flags |= hintByKey
	}
	if h.reverse {
		flags |= hintReverse
	}
	dst = binary.AppendUvarint(dst, flags)
	dst = appendBytes(dst, h.key)
	dst = binary.AppendUvarint(dst, uint64(h.from))
	dst = binary.AppendUvarint(dst, uint64(h.to))
	return h.parent.append(dst)
}

// Follow reads the pages that an encoded hint names, in the order in which its sender needs them. read
// returns nil for a page that is absent or not wanted, and Follow then leaves out those below it. The
// sender may have changed the collection, so some of the pages may be of no use to it.
func Follow(hint []byte, read func(number uint64) []byte) error {
	d := newDecoder(hint)
	flags := d.Number()
	h := Hint{
		parent:  new(node),
		byKey:   flags&hintByKey != 0,
		reverse: flags&hintReverse != 0,
		key:     d.Bytes(),
		from:    d.upTo(maxCount),
		to:      d.upTo(maxCount),
	}
	d.node(h.parent)
	if !d.Complete() {
		return ErrDamaged
	}
	h.follow(read)
	return nil
}

func (h Hint) follow(read func(number uint64) []byte) {
	if h.parent.isLeaf() {
		return
	}
	first, _ := h.parent.childAt(h.from)
	last, _ := h.parent.childAt(h.to - 1)
	if h.byKey {
		first = h.parent.lastChildFor(h.key)
		last = first
	}
	for step := range last + 1 - first {
		i := first + step
		if h.reverse {
			i = last - step
		}
		data := read(h.parent.children[i].page)
		if h.parent.height == 1 {
			continue
		}
		below := h
		below.parent = decodePage(data)
		if below.parent == nil || below.parent.height >= h.parent.height {
			continue
		}
		before := h.parent.countBefore(i)
		below.from -= before
		below.to -= before
		below.follow(read)
	}
}

// WholeTree describes all pages of one tree, for a reader on another node that wants to prefetch them.
type WholeTree struct {
	// First is the first page below the root, and Hint names all pages.
	First PageID
	Hint  Hint
	// Pages is an estimate of their number.
	Pages int
}

// WholeTrees describes the trees that have pages. It reads no page. The collection must have no changes.
func (c *Collection) WholeTrees() (trees []WholeTree) {
	const usualChildren = maxChildren * 2 / 3
	for i := range c.trees {
		root := c.trees[i].root
		if len(root.children) == 0 {
			continue
		}
		leaves := len(root.children)
		for range root.height - 1 {
			leaves = min(leaves*usualChildren, root.count())
		}
		trees = append(trees, WholeTree{
			First: PageID{Generation: c.generation, Number: root.children[0].page},
			Hint:  Hint{parent: root, to: root.count()},
			Pages: leaves,
		})
	}
	return trees
}
