package storage

import "time"

// Badger frees the space of deleted and replaced keys only when further writes fill its levels.
// So the store rewrites its tables when much of them is dead and the writes have paused. It
// also does so when sorted scans have spent more time on deleted keys than that takes.

const (
	// A rewrite must free shrinkBytes and 1/shrinkShare of the tables. So it writes at most four
	// bytes for each one that it frees.
	shrinkBytes = 8 << 20
	shrinkShare = 5
	// longPause is longer than the time between the bursts in which a busy node stores its writes.
	// shortPause is enough if few data remain, because the rewrite is then cheap.
	longPause  = 40 * time.Second
	shortPause = 10 * time.Second
	// A pause lasts until the tables have changed by 1/pauseShare of their dead bytes.
	pauseShare = 16
	// A rewrite takes about as long as passing each entry of the tables passCost times, and
	// leastEntries more for the memtable.
	passCost     = 4
	leastEntries = 1 << 20
)

// pause is a time in which the tables have hardly changed.
type pause struct {
	// tables and opened are the state of the tables and the value of Store.opened at its start.
	since  time.Time
	tables tableSpace
	opened uint64
}

// observe returns the pause, or a new one if the tables have changed.
func (p pause) observe(now time.Time, t tableSpace, opened uint64) pause {
	distance := func(a, b int64) int64 { return max(a-b, b-a) }
	if p.since.IsZero() || distance(t.live, p.tables.live)+distance(t.dead, p.tables.dead) > t.dead/pauseShare {
		return pause{now, t, opened}
	}
	return p
}

// worthShrinking reports whether to rewrite all tables, although the disk has enough space.
func (p pause) worthShrinking(now time.Time) bool {
	t, needed := p.tables, longPause
	if t.dead > 3*t.live {
		needed = shortPause
	}
	return t.dead >= shrinkBytes && t.dead >= (t.live+t.dead)/shrinkShare && now.Sub(p.since) >= needed
}

// shrinker decides when to free the space of deleted and replaced keys. The collector owns it.
type shrinker struct {
	pause pause
	// fruitless counts the attempts in a row that have freed little. Each doubles the delay until
	// notBefore.
	fruitless int
	notBefore time.Time
}

// due reports whether the store should rewrite its tables now. A compaction needs space for its
// result before it frees any, and frees nothing that a snapshot shows.
func (k *shrinker) due(s *Store, now time.Time, t tableSpace) bool {
	s.mu.Lock()
	opened := s.opened
	s.mu.Unlock()
	k.pause = k.pause.observe(now, t, opened)
	free, _ := s.Free()
	if now.Before(k.notBefore) || !t.fits(free) {
		return false
	}
	slowsScans := s.passed.Load() > passCost*(t.entries+leastEntries)
	return t.mustShrink(free) || (slowsScans || k.pause.worthShrinking(now)) && !s.shownSince(k.pause.opened)
}

// tried records a rewrite.
func (k *shrinker) tried(now time.Time, before, after tableSpace) {
	if after.dead <= before.dead/2 {
		*k = shrinker{}
		return
	}
	k.fruitless++
	k.notBefore = now.Add(spaceInterval << min(k.fruitless, maxDoublings))
}
