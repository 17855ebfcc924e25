package storage

import "time"

// This file decides when the store rewrites its tables. It reads no clock and no disk.
//
// Badger frees the space of deleted and replaced keys only when further writes fill its levels.
// So the store rewrites its tables when much of them is dead and the writes have paused. It
// also does so when sorted scans have spent more time on deleted keys than that takes.

const (
	// ShrinkInterval is how often the store looks for space that it should free.
	ShrinkInterval = 5 * time.Second
	// LongPause is longer than the time between the bursts in which a busy node stores its writes.
	LongPause = 40 * time.Second
	// ShortPause is enough if few data remain, because the rewrite is then cheap.
	ShortPause = 10 * time.Second

	// A rewrite must free leastBytes and 1/leastShare of the tables. So it writes at most four
	// bytes for each one that it frees.
	leastBytes = 8 << 20
	leastShare = 5
	// A pause lasts until the tables have changed by 1/pauseShare of their dead bytes.
	pauseShare = 16
	// maxPauseDoublings limits the delay after rewrites that have freed little.
	maxPauseDoublings = 6
)

// ShrinkState is what the store knows when it considers a rewrite.
type ShrinkState struct {
	Now    time.Time
	Tables TableSizes
	// Free is the free disk space in bytes.
	Free uint64
	// Passed counts the deleted keys that scans have passed since the last rewrite.
	Passed uint64
	// Opened counts all snapshots that were ever opened.
	Opened uint64
	// ShownSince reports whether a snapshot is still open that was opened before Opened
	// exceeded this value.
	ShownSince func(opened uint64) bool
}

// ShrinkSchedule decides when to free the space of deleted and replaced keys. The zero value is ready
// to use. It is not safe for concurrent use.
type ShrinkSchedule struct {
	pause pause
	// fruitless counts the attempts in a row that have freed little. Each doubles the delay until
	// notBefore.
	fruitless int
	notBefore time.Time
}

// Due reports whether the store should rewrite its tables now. A compaction needs space for its
// result before it frees any, and frees nothing that a snapshot shows.
func (k *ShrinkSchedule) Due(s ShrinkState) bool {
	k.pause = k.pause.observe(s.Now, s.Tables, s.Opened)
	if s.Now.Before(k.notBefore) || !s.Tables.fits(s.Free) {
		return false
	}
	if s.Tables.mustShrink(s.Free) {
		return true
	}
	worthwhile := s.Passed > s.Tables.RewriteCost() || k.pause.worthShrinking(s.Now)
	return worthwhile && !s.ShownSince(k.pause.opened)
}

// Tried records a rewrite.
func (k *ShrinkSchedule) Tried(now time.Time, before, after TableSizes) {
	if after.Dead <= before.Dead/2 {
		*k = ShrinkSchedule{}
		return
	}
	k.fruitless++
	k.notBefore = now.Add(ShrinkInterval << min(k.fruitless, maxPauseDoublings))
}

// pause is a time in which the tables have hardly changed.
type pause struct {
	since time.Time
	// tables and opened are from the [ShrinkState] at its start.
	tables TableSizes
	opened uint64
}

// observe returns the pause, or a new one if the tables have changed.
func (p pause) observe(now time.Time, t TableSizes, opened uint64) pause {
	change := distance(t.Live, p.tables.Live) + distance(t.Dead, p.tables.Dead)
	if p.since.IsZero() || change > t.Dead/pauseShare {
		return pause{since: now, tables: t, opened: opened}
	}
	return p
}

func distance(a, b int64) int64 { return max(a-b, b-a) }

// worthShrinking reports whether to rewrite all tables, although the disk has enough space.
func (p pause) worthShrinking(now time.Time) bool {
	t := p.tables
	if t.Dead < leastBytes || t.Dead < t.Size()/leastShare {
		return false
	}
	needed := LongPause
	if t.Dead > 3*t.Live {
		needed = ShortPause
	}
	return now.Sub(p.since) >= needed
}
