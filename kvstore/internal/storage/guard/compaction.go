package guard

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"
)

// compaction is one compaction of Badger, from its first table until it is checked.
type compaction struct {
	compactor int
	owner     *Owner
	begin     sync.Once
	// finishing is set when the check begins, and ended is closed when readers may go on.
	finishing atomic.Bool
	ended     chan struct{}

	// entries is the number of entries that belong into the new tables.
	entries atomic.Uint64
	// before are the tables at the beginning, or nil if the compaction is not checked. If unpin
	// is set too, their files stay until it is called.
	before atomic.Pointer[[]badger.TableInfo]
	unpin  func()
	// untouched is a state of the levels in which they still had all those tables.
	untouched atomic.Pointer[[]badger.LevelInfo]
}

// pin records the present tables, and keeps their files with an iterator.
func (c *compaction) pin() {
	if c.owner == nil {
		return
	}
	c.keepFiles()
	tables := c.owner.DB.Tables()
	c.before.Store(&tables)
}

func (c *compaction) keepFiles() {
	if c.owner.Borrow == nil {
		return
	}
	txn, release := c.owner.Borrow()
	if txn == nil {
		return
	}
	it := txn.NewIterator(badger.IteratorOptions{})
	c.unpin = func() {
		it.Close()
		release()
	}
}

// pinned reports whether the inputs still exist, so that lost keys can be restored from them.
func (c *compaction) pinned() bool { return c.before.Load() != nil && c.unpin != nil }

// provenComplete reports whether the compaction was checked, and has lost nothing.
func (c *compaction) provenComplete() bool {
	if c.before.Load() == nil {
		return false
	}
	_, _, complete := c.result()
	return complete
}

// installed reports whether Badger has begun to replace the inputs by the new tables. Reads
// call it, so it lists the tables only after the size of a level has changed.
func (c *compaction) installed() bool {
	if c.before.Load() == nil {
		return false
	}
	levels := c.owner.DB.Levels()
	if known := c.untouched.Load(); known != nil && slices.Equal(*known, levels) {
		return false
	}
	if inputs, _, _ := c.result(); len(inputs) > 0 {
		return true
	}
	c.untouched.Store(&levels)
	return false
}

// result returns the tables that the compaction has removed and added. complete is false if
// it has removed tables, and the added ones lack entries.
func (c *compaction) result() (inputs, outputs []badger.TableInfo, complete bool) {
	removed := map[uint64]badger.TableInfo{}
	var newest, entries uint64
	for _, t := range *c.before.Load() {
		removed[t.ID] = t
		newest = max(newest, t.MaxVersion)
	}
	for _, t := range c.owner.DB.Tables() {
		// A table with newer versions comes from a memtable.
		if _, old := removed[t.ID]; !old && t.MaxVersion <= newest {
			outputs = append(outputs, t)
			entries += uint64(t.KeyCount)
		}
		delete(removed, t.ID)
	}
	inputs = slices.Collect(maps.Values(removed))
	complete = len(inputs) == 0 || entries == c.entries.Load()
	return inputs, outputs, complete
}
