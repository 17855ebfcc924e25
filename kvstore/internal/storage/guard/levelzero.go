package guard

import (
	"slices"

	"github.com/dgraph-io/badger/v4"
)

// While one compaction is slow, Badger merges the later tables of level zero with each other. That merge
// drops its tombstones unless a lower level overlaps them. But the entries that they hide may be in the
// inputs of the slow compaction, which are still in level zero. The deleted keys then return.
//
// Tables span nearly all keys, so that happens only in a shallow database, whose lower levels are
// still empty or nearly so.

// shallow reports whether at most one table may have been below level zero when the compaction began.
func (c *compaction) shallow() bool {
	before := c.before.Load()
	return before == nil || len(slices.DeleteFunc(slices.Clone(*before), inLevelZero)) <= 1
}

// mayLackTombstones reports whether a finished compaction was such a merge. It may have begun long before
// its turn, so the first merge after any shallow compaction counts.
func (g *Guard) mayLackTombstones(c *compaction, inputs, outputs []badger.TableInfo) bool {
	isMerge := len(inputs) > 0 && !slices.ContainsFunc(slices.Concat(inputs, outputs), belowLevelZero)
	if !isMerge || !g.wasShallow {
		return false
	}
	g.wasShallow = c.shallow()
	return true
}

func inLevelZero(t badger.TableInfo) bool    { return t.Level == 0 }
func belowLevelZero(t badger.TableInfo) bool { return t.Level > 0 }
