package collection

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/internal/varint"
)

// Every write logs the nodes on its path, and one log entry must hold those of many. So they are small.
// Readers do not depend on these limits.
const (
	maxEntries   = 32
	maxChildren  = 32
	maxNodeBytes = 512
	// maxInlineFill lets a collection without pages have twice these limits.
	maxInlineFill = 200
	// maxRootBytes keeps a large entry out of the head.
	maxRootBytes = 4 << 10
	// minSplitChildren lets a node with long keys stay above maxNodeBytes, so that the tree still branches.
	minSplitChildren = 4
	// maxLowBytes keeps inner nodes small if long keys begin alike.
	maxLowBytes = 256
)

// entry is an item of a tree. The entries of a list have no keys.
type entry struct{ key, value []byte }

// node is a root or a page.
//
//	node  = height | number of items | entry ... or child ...
//	entry = key | value
//	child = page | count | low
//
// Numbers are varints, and bytes begin with their length.
//
// Invariants:
//   - A leaf has the height 0 and entries. Another node has children, whose height is one less.
//   - Only a root is ever empty, and it is a leaf then. A [packedLeaf] only appears so.
type node struct {
	height   int
	entries  []entry
	children []child
	// stored are the data of the page, or nil for a new one. dirty is set if they may be outdated.
	stored []byte
	dirty  bool
	// unsaved is set if the store does not have these data yet.
	unsaved bool
	// isAboveChange is set if a node below this one may be dirty or unsaved.
	isAboveChange bool
}

// hasChanges reports whether the node, or one below it, may have to be written.
func (n *node) hasChanges() bool { return n.dirty || n.unsaved || n.isAboveChange }

// markStored records that the page has these data, and that all below it are stored too.
func (n *node) markStored(data []byte) {
	n.stored = data
	n.dirty = false
	n.unsaved = false
	n.isAboveChange = false
}

// packedLeaf returns a changed leaf that has only its encoding, which takes a fraction of the memory.
// [tree.read] decodes it again.
func packedLeaf(data []byte) *node { return &node{stored: data, unsaved: true} }

func (n *node) isPacked() bool { return n.unsaved && n.items() == 0 }

// child is a subtree.
type child struct {
	// page is 0 until the node is stored.
	page uint64
	// count is the number of entries in the subtree.
	count int
	// low is above the keys of the earlier children, and not above those of this one. It has no meaning
	// in the first child. With maxLowBytes it may be cut short, and earlier keys may then begin with it too.
	low []byte
	// node is nil until the page is read.
	node *node
}

func (n *node) isLeaf() bool { return n.height == 0 }

// items returns the number of entries or children.
func (n *node) items() int { return len(n.entries) + len(n.children) }

// count returns the number of entries in the subtree.
func (n *node) count() int { return len(n.entries) + n.countBefore(len(n.children)) }

// countBefore returns the number of entries below the children before one.
func (n *node) countBefore(child int) (count int) {
	for i := range n.children[:child] {
		count += n.children[i].count
	}
	return count
}

// size returns about the length of the encoding.
func (n *node) size() int {
	const pageAndCount = 6
	size := 2
	for i := range n.entries {
		size += encodedLen(n.entries[i].key) + encodedLen(n.entries[i].value)
	}
	for i := range n.children {
		size += pageAndCount + encodedLen(n.children[i].low)
	}
	return size
}

// fill returns how full the node is, in percent of its limits.
func (n *node) fill() int {
	byItems := max(100*len(n.entries)/maxEntries, 100*len(n.children)/maxChildren)
	size := min(n.size(), maxRootBytes) // huge entries would overflow an int of 32 bits
	return max(byItems, 100*size/maxNodeBytes)
}

// needsSplit reports whether the node is above its limits, and can be divided.
func (n *node) needsSplit() bool {
	divisible := len(n.entries) > 1 || len(n.children) >= minSplitChildren
	return divisible && n.fill() > 100
}

// cut moves the items from one on to a new node. It returns the key that separates both.
func (n *node) cut(at int) (right *node, low []byte) {
	right = &node{height: n.height, dirty: true}
	n.dirty = true
	if n.isLeaf() {
		right.entries = n.entries[at:]
		n.entries = slices.Clip(n.entries[:at])
		return right, separator(n.entries[at-1].key, right.entries[0].key)
	}
	right.children = n.children[at:]
	n.children = slices.Clip(n.children[:at])
	low = right.children[0].low
	right.children[0].low = nil
	return right, low
}

// separator returns the shortest prefix of a key that is above a lower key, or its first maxLowBytes.
func separator(lower, key []byte) []byte {
	common := 0
	for common < min(len(lower), len(key), maxLowBytes) && lower[common] == key[common] {
		common++
	}
	return bytes.Clone(key[:min(common+1, len(key), maxLowBytes)]) // a slice would keep a huge key in memory
}

// absorb appends the items of the next node, from which low separates it.
func (n *node) absorb(right *node, low []byte) {
	if !right.isLeaf() {
		right.children[0].low = low
	}
	n.entries = append(n.entries, right.entries...)
	n.children = append(n.children, right.children...)
	n.dirty = true
}

// search returns the index of the first entry that is not below a key, and whether it has that key.
func (n *node) search(key []byte) (int, bool) {
	return slices.BinarySearchFunc(n.entries, key, func(e entry, key []byte) int { return bytes.Compare(e.key, key) })
}

// lastChildFor returns the last child in which a key may belong. See [tree.childFor].
func (n *node) lastChildFor(key []byte) int {
	compare := func(c child, key []byte) int { return bytes.Compare(c.low, key) }
	i, equal := slices.BinarySearchFunc(n.children[1:], key, compare)
	if equal {
		return i + 1
	}
	return i
}

// childAt returns the child that has a position, and the position within it. The end is in the last child.
func (n *node) childAt(position int) (child, within int) {
	for child < len(n.children)-1 && position >= n.children[child].count {
		position -= n.children[child].count
		child++
	}
	return child, position
}

// encodeIfChanged returns the data of a page, unless it has them already.
func (n *node) encodeIfChanged() (data []byte, changed bool) {
	data = n.encode()
	return data, n.unsaved || n.dirty && !bytes.Equal(data, n.stored)
}

// encode returns the data of a page.
func (n *node) encode() []byte {
	if !n.dirty {
		return n.stored
	}
	return n.append(make([]byte, 0, n.size()))
}

func (n *node) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(n.height))
	dst = binary.AppendUvarint(dst, uint64(n.items()))
	for i := range n.entries {
		dst = appendBytes(dst, n.entries[i].key)
		dst = appendBytes(dst, n.entries[i].value)
	}
	for i := range n.children {
		dst = binary.AppendUvarint(dst, n.children[i].page)
		dst = binary.AppendUvarint(dst, uint64(n.children[i].count))
		dst = appendBytes(dst, n.children[i].low)
	}
	return dst
}

// decodePage returns the node of a page, or nil if the data are invalid.
func decodePage(data []byte) *node {
	n := newNode()
	n.stored = data
	d := newDecoder(data)
	d.node(n)
	if !d.Complete() {
		return nil
	}
	return n
}

func appendBytes(dst, b []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(b)))
	return memory.AppendLong(dst, b)
}

func encodedLen(b []byte) int { return (bits.Len(uint(len(b))|1)+6)/7 + len(b) }

// decoder reads the fields and the nodes of a head or a page. They share memory with its data.
type decoder struct{ varint.Reader }

func newDecoder(data []byte) decoder { return decoder{varint.Reader{Rest: data}} }

// Greater numbers are damage. They could overflow a sum, or exhaust the stack.
const (
	maxHeight = 64
	maxCount  = 1 << 48
)

// upTo reads a number that has a limit.
func (d *decoder) upTo(limit int) int {
	number := d.Number()
	if number > uint64(limit) {
		d.Fail()
		return 0
	}
	return int(number)
}

// node reads a node into an empty one. It leaves room for one more item.
func (d *decoder) node(n *node) {
	n.height = d.upTo(maxHeight)
	items := d.upTo(len(d.Rest) / 2)
	if n.isLeaf() {
		n.entries = slices.Grow(n.entries, items+1)[:items]
		for i := range n.entries {
			n.entries[i] = entry{key: d.Bytes(), value: d.Bytes()}
		}
		return
	}
	if items == 0 {
		d.Fail()
	}
	n.children = slices.Grow(n.children, items+1)[:items]
	for i := range n.children {
		n.children[i] = child{page: d.Number(), count: d.upTo(maxCount), low: d.Bytes()}
	}
}
