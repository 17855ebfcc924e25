// Package collection lays hashes, lists, sets, sorted sets and streams out in values of a key-value
// store. It uses no clock and no I/O.
//
// A collection is one B+tree, or two for a sorted set. It is stored in two kinds of values:
//
//   - The head is the value of the collection's own key. It has the root of each tree. So a small
//     collection is only its head.
//   - A page is any other node of a tree. It is a value with a key of its own, which clients do not
//     see.
//
// An inner node counts the entries below each child. So every entry is a few reads of single keys
// away, by its key or by its position, and no read ever passes deleted keys.
//
// A page is named by a number, and by a generation: a random number that all pages of the
// collection share, and that the head records. Deleting the head is enough to delete a collection.
// A later collection under the same key gets another generation, so it never sees the old pages,
// and the store can delete those at leisure.
package collection

import (
	"encoding/binary"
	"errors"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// MaxElementBytes limits an element, together with its field: a value of 16 MiB leaves 8 KiB for that.
// [Limits.Element] can be lower.
const MaxElementBytes = 16<<20 + 8<<10

var (
	// ErrDamaged is returned for a head or a page that is invalid, missing, or does not fit its parent.
	ErrDamaged = errors.New("the collection is damaged")
	// ErrLargeElement is returned for an element above [Limits.Element].
	ErrLargeElement = errors.New("the element is too large")
	// ErrLargeChange is returned for an operation that would pass [Limits.Written].
	ErrLargeChange = errors.New("the operation changes too much of the collection")
	// ErrLargeRead is returned for an operation that would pass [Limits.Read].
	ErrLargeRead = errors.New("the operation reads too much of the collection")
)

// PageID names a [Page] among all that one key has ever had. Generation is the random number that
// the pages of one collection share, and Number counts them from 1.
type PageID struct{ Generation, Number uint64 }

// Pages reads the pages of the collection under one key. See [Page].
type Pages interface {
	// Page returns the data of a page, or nil if it is absent. They must not change afterwards. The hint
	// is valid during the call.
	Page(id PageID, hint *Hint) ([]byte, error)
}

// Head is the value of a collection's own key. It has the root of each tree, and the generation
// that names the collection's other nodes, its pages. Every change writes the head. So the store's
// locks, versions and expiry need to know only the key, and nothing of the pages.
//
// For example, after HSET user name Ann, the head has that field itself, and there is no [Page].
// Once the hash has more than 64 fields or about 1 KiB, the fields move into pages, and the head
// refers to those.
//
//	head = generation | number of the last page | counter ... | root ...
type Head = []byte

// Collection is a collection with its changes, which stay in memory until [Collection.Flush]. The
// types [Hash], [List], [Set], [SortedSet] and [Stream] read and change it. They keep the slices that
// they get, and the caller must not change those that they return.
//
// Their methods return no errors. After a failure the collection appears empty and ignores changes,
// and [Collection.Err] reports the failure.
type Collection struct {
	kind  valuetype.Type
	pages Pages
	// head is the one that the collection was opened with, or that Flush has returned last.
	head Head
	// generation is 0 if no page is stored.
	generation uint64
	// lastPage is the highest number that a page has had.
	lastPage uint64
	// counters belong to the type.
	counters []uint64
	trees    []tree

	// dropped are the stored pages that have left the trees, and cut those that have left with all below them.
	dropped, cut []uint64
	// replaced is set if all stored pages are given up, so that none needs to be dropped.
	replaced bool
	changed  bool
	err      error

	// budget is nil if the collection has no limits. isUser is set while it is among the budget's users, and
	// isIdle while [Budget.Open] may return it again.
	budget         *Budget
	isUser, isIdle bool
	// visits counts the pages that the command has needed, also those that were in memory.
	visits int
	// hint is the memory for the hints of all reads.
	hint *Hint
	// expected are the pages that the next lookups will read, in that order: see [tree.expect].
	expected []uint64
	// scoreChanges wait for the first tree of a sorted set while defersScores is set.
	scoreChanges []scoreChange
	defersScores bool
}

// shapes has the number of trees and counters of each type.
var shapes = map[valuetype.Type]struct{ trees, counters int }{
	valuetype.Hash:      {trees: 1, counters: 1},
	valuetype.List:      {trees: 1},
	valuetype.Set:       {trees: 1},
	valuetype.SortedSet: {trees: 2},
	valuetype.Stream:    {trees: 1, counters: streamCounters},
}

// New returns an empty collection.
func New(kind valuetype.Type) *Collection {
	shape := shapes[kind]
	c := &Collection{kind: kind, counters: make([]uint64, shape.counters), trees: make([]tree, shape.trees)}
	for i := range c.trees {
		c.trees[i] = tree{c: c, root: newNode()}
	}
	return c
}

// Open returns the collection that has a [Head]. It reads pages only when it needs them.
func Open(kind valuetype.Type, head Head, pages Pages) (*Collection, error) {
	c := New(kind)
	c.pages = pages
	c.head = head
	d := newDecoder(head)
	c.generation = d.Number()
	c.lastPage = d.Number()
	for i := range c.counters {
		c.counters[i] = d.Number()
	}
	for i := range c.trees {
		d.node(c.trees[i].root)
	}
	if !d.Complete() || len(c.trees) == 0 {
		return nil, ErrDamaged
	}
	return c, nil
}

// Generation returns the generation of the pages of a head, or 0 if it has none.
func Generation(head Head) uint64 {
	generation, _ := binary.Uvarint(head)
	return generation
}

// Type returns the type of the collection.
func (c *Collection) Type() valuetype.Type { return c.kind }

// Len returns the number of elements.
func (c *Collection) Len() int { return c.trees[0].len() }

// Changed reports whether a method has written to the collection.
func (c *Collection) Changed() bool { return c.changed }

// Err returns the first failure: an error of this package, or of the [Pages].
func (c *Collection) Err() error { return c.err }

func (c *Collection) fail(err error) {
	if c.err == nil {
		c.err = err
		c.grow(0) // so that the budget learns of the failure
	}
}

// admit reports whether an element with this many bytes may be added.
func (c *Collection) admit(bytes int) bool {
	if bytes > c.limits().Element {
		c.fail(ErrLargeElement)
	}
	return c.err == nil
}

// Page is a node of a collection's tree other than the root, as it is stored: a value with a key of
// its own. A leaf has up to 32 entries, fewer if large, and an inner node refers to the pages
// below it. Pages let a write store only the part of a large collection that it has changed.
//
// For example, RPUSH to a list of a million elements writes the last leaf, the few inner nodes
// above it, and the [Head]. All other pages stay as they are.
//
// In [Changes], a page without data is one to delete.
type Page struct {
	ID   PageID
	Data []byte
}

// Changes are the writes that store a changed collection.
type Changes struct {
	Head  Head
	Pages []Page
	// Subtrees are pages that have left the collection with all pages below them. The caller deletes these
	// at any later time, with [WalkSubtree].
	Subtrees []PageID
	// Created is a generation that gets its first pages, and Emptied one whose last pages are deleted
	// by these changes. Either may be 0.
	Created, Emptied uint64
}

// Flush returns the writes that store the collection, which must have no failure. Afterwards it can be
// used only if [Budget.Open] returns it again. random returns a number that no generation of the key has had.
func (c *Collection) Flush(random func() uint64) Changes {
	var changes Changes
	if c.replaced {
		c.generation = 0
		c.dropped = nil
		c.cut = nil
	}
	for _, number := range c.cut {
		changes.Subtrees = append(changes.Subtrees, PageID{Generation: c.generation, Number: number})
	}
	for _, number := range c.dropped {
		changes.Pages = append(changes.Pages, Page{ID: PageID{Generation: c.generation, Number: number}})
	}
	switch hasPages := c.hasPages(); {
	case hasPages && c.generation == 0:
		c.generation = random() | 1
		changes.Created = c.generation
	case !hasPages && c.generation != 0:
		changes.Emptied = c.generation
		c.generation = 0
	}
	rootBytes := 0
	for i := range c.trees {
		changes.Pages = c.appendPages(changes.Pages, c.trees[i].root)
		rootBytes += c.trees[i].root.size()
	}

	head := make([]byte, 0, rootBytes+binary.MaxVarintLen64*(2+len(c.counters)))
	head = binary.AppendUvarint(head, c.generation)
	head = binary.AppendUvarint(head, c.lastPage)
	for _, counter := range c.counters {
		head = binary.AppendUvarint(head, counter)
	}
	for i := range c.trees {
		head = c.trees[i].root.append(head)
	}
	changes.Head = head

	c.head = head
	c.dropped = nil
	c.cut = nil
	c.replaced = false
	c.changed = false
	return changes
}

func (c *Collection) hasPages() bool {
	for i := range c.trees {
		if !c.trees[i].root.isLeaf() {
			return true
		}
	}
	return false
}

// hasStoredPages reports whether a lookup may have to read a page.
func (c *Collection) hasStoredPages() bool { return c.generation != 0 && !c.replaced }

// appendPages appends the changed pages below a node, and gives numbers to the new ones. Their nodes then
// count as stored.
func (c *Collection) appendPages(pages []Page, parent *node) []Page {
	for i := range parent.children {
		child := &parent.children[i]
		if child.node == nil || !child.node.hasChanges() {
			continue
		}
		pages = c.appendPages(pages, child.node)
		if child.page == 0 {
			c.lastPage++
			child.page = c.lastPage
		}
		data, changed := child.node.encodeIfChanged()
		if changed {
			pages = append(pages, Page{ID: PageID{Generation: c.generation, Number: child.page}, Data: data})
		}
		if child.node.isPacked() {
			child.node = nil
		} else {
			child.node.markStored(data)
		}
	}
	return pages
}

// Detach reads all pages, so that the next [Collection.Flush] writes them in a new generation. The
// collection can then be stored under another key.
func (c *Collection) Detach() {
	limits := c.limits()
	copied := Meter{Limit: int64(limits.Written), Expected: c.Len() * len(c.trees), Guesses: limits.Guesses}
	if copied.Expected > limits.Written/leastCost(0) {
		c.fail(ErrLargeChange)
	}
	for i := range c.trees {
		c.trees[i].detach(c.trees[i].root, &copied)
	}
	c.replaced = true
	c.changed = true
}

// WalkSubtree calls visit for a page and all pages below it, those below first. It reads no leaves, and
// passes over absent pages. So a walk that deletes them can be interrupted and repeated.
func WalkSubtree(number uint64, read func(number uint64) ([]byte, error), visit func(number uint64) error) error {
	data, err := read(number)
	if err != nil || data == nil {
		return err
	}
	n := decodePage(data)
	if n == nil {
		return ErrDamaged
	}
	for _, child := range n.children {
		if n.height == 1 {
			err = visit(child.page)
		} else {
			err = WalkSubtree(child.page, read, visit)
		}
		if err != nil {
			return err
		}
	}
	return visit(number)
}
