package storage

const (
	// ScarceBytes is the free disk space below which the store frees unused space earlier.
	ScarceBytes = 1 << 30
	// TightBytes is the free disk space below which it frees nearly all of it.
	TightBytes = 512 << 20
	// SlackBytes is an amount of space that does not count in a comparison.
	SlackBytes = 64 << 20

	// reclaimBytes and reclaimShare define when it is worth reclaiming space: when
	// more than reclaimBytes have been deleted, and more than 1/reclaimShare of all
	// tables. For example, a node gives away a quarter of its data when a cluster
	// grows from three nodes to four, and a sixteenth when it grows from fifteen to
	// sixteen.
	reclaimBytes = 8 << 20
	reclaimShare = 16
	// tightReclaimBytes replaces reclaimBytes for the keys that clients delete, which may never stop.
	tightReclaimBytes = 32 << 20

	// A rewrite takes about as long as passing each entry of the tables passCost times, and
	// leastEntries more for the memtable.
	passCost     = 4
	leastEntries = 1 << 20
)

// TableSizes estimates how Badger's tables use their bytes.
type TableSizes struct {
	// Live are the bytes of current items. Dead are those of replaced and deleted ones.
	Live, Dead int64
	// LevelZero is the size of level zero, and NextLevel that of the first level below it that
	// has tables.
	LevelZero, NextLevel int64
	// Entries counts the versions of all keys.
	Entries uint64
}

// Size returns the bytes of all tables.
func (t TableSizes) Size() int64 { return t.Live + t.Dead }

// Lasting returns the dead bytes that the next compaction of level zero will not free.
func (t TableSizes) Lasting() int64 { return max(0, t.Dead-t.LevelZero) }

// RewriteCost returns how many deleted keys a scan passes in the time of a rewrite.
func (t TableSizes) RewriteCost() uint64 { return passCost * (t.Entries + leastEntries) }

// fits reports whether the free disk space is enough to rewrite all tables.
func (t TableSizes) fits(free uint64) bool {
	return free >= uint64(min(t.LevelZero+t.NextLevel, t.Live)+SlackBytes)
}

// mustShrink reports whether to rewrite all tables even while writes go on.
func (t TableSizes) mustShrink(free uint64) bool {
	if free < TightBytes {
		return t.Dead >= tightReclaimBytes && WorthReclaiming(t.Dead, t.Size())
	}
	return t.Lasting() > t.Live+2*SlackBytes
}

// WorthReclaiming reports whether enough of the tables is deleted for a rewrite to pay.
func WorthReclaiming(deleted, tables int64) bool {
	return deleted >= reclaimBytes && deleted > tables/reclaimShare
}
