package collection

import (
	"iter"
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// This file orders the lookups of a command that has many, such as an HSET of 100,000 fields. In the order
// of the tree, the command needs each page only once, and so needs little memory. It also knows which pages
// come next, so that a reader on another node gets hundreds in one round trip.

const (
	// fewLookups is the number of lookups that are not worth sorting.
	fewLookups = 7
	// batchLookups is the number of lookups whose pages are announced together. Fewer than minAnnounced are
	// not announced, because that is of no use for a collection on the same node.
	batchLookups = 512
	minAnnounced = 32
)

// InNameOrder yields the numbers from 0 to below count, which stand for fields or members with these names.
// Their order is the one in which the collection finds them fastest, and equal names keep theirs. It ends
// early after a failure.
//
// The loop may look up, add and remove the name that it gets. It must not use the length or the ranks of
// a sorted set, which are up to date only after the loop.
func (c *Collection) InNameOrder(count int, name func(i int) []byte) iter.Seq[int] {
	return func(yield func(int) bool) { c.visitNames(count, name, yield) }
}

func (c *Collection) visitNames(count int, name func(i int) []byte, visit func(int) bool) {
	if c.areFew(count) {
		visitInTurn(count, visit)
		return
	}
	c.defersScores = true
	order := sortIndexes(count, func(i int) uint64 { return xxhash.Sum64(name(i)) })
	names := &c.trees[len(c.trees)-1]
	path := func(k int) path { return path{key: hashPrefix(name(order[k]))} }
	names.visitBatches(count, path, func(k int) bool { return visit(order[k]) })
	c.defersScores = false
	SortedSet{c}.applyScoreChanges()
}

// InPositionOrder is like [Collection.InNameOrder] for reads by position. It yields indexes of positions.
// The loop must not change the collection.
func (c *Collection) InPositionOrder(positions []int) iter.Seq[int] {
	return func(yield func(int) bool) { c.visitPositions(positions, yield) }
}

func (c *Collection) visitPositions(positions []int, visit func(int) bool) {
	if c.areFew(len(positions)) {
		visitInTurn(len(positions), visit)
		return
	}
	unusedBits := bits.LeadingZeros64(uint64(c.Len()))
	order := sortIndexes(len(positions), func(i int) uint64 { return uint64(positions[i]) << unusedBits })
	path := func(k int) path { return path{position: positions[order[k]]} }
	c.trees[0].visitBatches(len(positions), path, func(k int) bool { return visit(order[k]) })
}

// areFew reports whether the order of this many lookups does not matter.
func (c *Collection) areFew(lookups int) bool {
	return lookups <= fewLookups || lookups <= 2*maxEntries && !c.hasPages()
}

func visitInTurn(count int, visit func(int) bool) {
	for i := range count {
		if !visit(i) {
			return
		}
	}
}

// sortIndexes returns the numbers from 0 to below count, in the order of the upper bits of their ranks.
// Each number takes the place of the lower bits, because plain integers are sorted fastest.
func sortIndexes(count int, rank func(i int) uint64) []int {
	indexMask := uint64(1)<<bits.Len(uint(count)) - 1
	ranked := make([]uint64, count)
	for i := range ranked {
		ranked[i] = rank(i)&^indexMask | uint64(i)
	}
	slices.Sort(ranked)
	order := make([]int, count)
	for k := range ranked {
		order[k] = int(ranked[k] & indexMask)
	}
	return order
}

// path is the way of a coming lookup from the root to a leaf. It leads to the beginning of a key, or if that
// is nil, to a position.
type path struct {
	key      []byte
	position int
	// node is how far the path has been followed, and child its next step. position counts within that child.
	node  *node
	child int
}

// visitBatches calls visit for the numbers from 0 to below count, until it returns false. Each is a lookup
// with a path. Before each batch of them, it announces their pages.
func (t *tree) visitBatches(count int, pathOf func(k int) path, visit func(k int) bool) {
	announces := count >= minAnnounced && t.c.hasStoredPages()
	var paths []path
	for k := 0; k < count && t.c.err == nil; k++ {
		if announces && k%batchLookups == 0 {
			paths = paths[:0]
			for next := k; next < min(k+batchLookups, count); next++ {
				paths = append(paths, pathOf(next))
			}
			t.expect(paths)
		}
		if !visit(k) {
			break
		}
	}
	t.c.expected = nil
}

// expect loads the inner nodes on some paths, one level after the other. It leaves the numbers of their
// leaves in [Collection.expected], and does not load these, because they may be huge.
func (t *tree) expect(paths []path) {
	t.c.tidy()
	for i := range paths {
		paths[i].node = t.root
	}
	for height := t.root.height; height > 0; height-- {
		t.c.expected = t.c.expected[:0]
		for i := range paths {
			t.c.expectPage(paths[i].step())
		}
		if height == 1 {
			return
		}
		for i := range paths {
			p := &paths[i]
			p.node = t.load(p.node, p.child, forChild(p.node, p.child))
			if p.node == nil {
				return
			}
		}
	}
}

// step chooses the next child on the path.
func (p *path) step() *child {
	if p.key != nil {
		p.child = p.node.lastChildFor(p.key)
	} else {
		p.child, p.position = p.node.childAt(p.position)
	}
	return &p.node.children[p.child]
}

func (c *Collection) expectPage(next *child) {
	isRepeated := len(c.expected) > 0 && c.expected[len(c.expected)-1] == next.page
	if next.node == nil && !isRepeated {
		c.expected = append(c.expected, next.page)
	}
}
