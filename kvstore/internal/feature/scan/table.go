package scan

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

const (
	// maxScans is how many snapshots are kept for the next pages of scans. If
	// there are more, one whose last page was read is dropped first, then one
	// that its client can replace, then the one that was unused for the longest
	// time.
	maxScans = 64
	// scanEnd is how long a snapshot is kept after its last page was read. The
	// answer may have been lost, and the client may ask again.
	scanEnd = 5 * time.Second
	// scanIdle is how long a snapshot is kept after a page was read for the first
	// time. A client that only repeats a page does not keep it.
	scanIdle = 2 * time.Minute
	// costlyIdle replaces scanIdle while snapshots keep much overwritten data. A backup at
	// its lowest rate reads a page more often.
	costlyIdle = 20 * time.Second
	// While a snapshot is open, overwritten data stay on the disk. So if less than
	// scanReserve is free, snapshots that are older than scanAge are dropped.
	scanReserve = 1 << 30
	scanAge     = 10 * time.Minute
	scanTick    = 5 * time.Second
)

// Table holds the snapshots that this node keeps for the next pages of scans. The zero value
// is an empty table.
type Table struct {
	mu     sync.Mutex
	kept   map[uint64]*keptScan
	closed bool
}

type keptScan struct {
	*scan
	taken time.Time
	// replaceable is set if the scan can continue with a newer snapshot
	// ([Query.Newer]). Many such scans are never continued, for example those
	// for RANDOMKEY.
	replaceable bool
	// from is where the last new page began, and asked is when it was read.
	from  []byte
	asked time.Time
	// users counts the pages that are being read. If gone is set, the last user
	// closes the scan.
	users int
	gone  bool
	// ended is set when the last page has been read.
	ended bool
}

// before reports whether k should be dropped before o.
func (k *keptScan) before(o *keptScan) bool {
	if k.ended != o.ended {
		return k.ended
	}
	if k.replaceable != o.replaceable {
		return k.replaceable
	}
	return k.asked.Before(o.asked)
}

// over reports whether k has expired. free is the free disk space in bytes.
func (k *keptScan) over(now time.Time, free uint64) bool {
	idle := now.Sub(k.asked)
	return idle > scanIdle || k.ended && idle > scanEnd || free < scanReserve && now.Sub(k.taken) > scanAge
}

// keep stores a scan for its next pages and becomes responsible for closing it. s may be nil.
func (t *Table) keep(s *scan, replaceable bool, now time.Time) {
	if s == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		s.close()
		return
	}
	if t.kept == nil {
		t.kept = map[uint64]*keptScan{}
	}
	added := &keptScan{scan: s, taken: now, asked: now, replaceable: replaceable}
	t.kept[s.id] = added
	if len(t.kept) > maxScans {
		first := added
		for _, k := range t.kept {
			if k.before(first) {
				first = k
			}
		}
		t.drop(first)
	}
}

// use returns a kept scan to read the page that begins at from, or nil if there is
// none. The caller calls done after reading, and reports whether it has read the
// last page.
func (t *Table) use(id uint64, from []byte, now time.Time) (s *scan, done func(ended bool)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := t.kept[id]
	if k == nil {
		return nil, nil
	}
	k.users++
	if bytes.Compare(from, k.from) > 0 {
		k.from, k.asked = from, now
	}
	return k.scan, func(ended bool) {
		t.mu.Lock()
		defer t.mu.Unlock()
		k.users--
		k.ended = k.ended || ended
		if k.gone && k.users == 0 {
			k.close()
		}
	}
}

// drop removes a scan, and closes it if no page is being read. The caller holds
// t.mu.
func (t *Table) drop(k *keptScan) {
	delete(t.kept, k.id)
	if k.gone = true; k.users == 0 {
		k.close()
	}
}

// expire drops the scans that have expired.
func (t *Table) expire(now time.Time, free uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, k := range t.kept {
		if k.over(now, free) {
			t.drop(k)
		}
	}
}

// shed drops the scans that are idle or can continue with a newer snapshot, to free disk
// space.
func (t *Table) shed(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, k := range t.kept {
		if k.replaceable || now.Sub(k.asked) > costlyIdle {
			t.drop(k)
		}
	}
}

// close drops every scan and accepts no more.
func (t *Table) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	for _, k := range t.kept {
		t.drop(k)
	}
}

// Len returns the number of kept scans.
func (t *Table) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.kept)
}

// Run drops expired scans until the context ends, and then drops all of them.
func (t *Table) Run(ctx context.Context, store *storage.Store) {
	tick := time.NewTicker(scanTick)
	defer tick.Stop()
	for {
		select {
		case now := <-tick.C:
			free, _ := store.Free() // 0 if it is unknown
			t.expire(now, free)
			if t.Len() > 0 && store.SnapshotsAreCostly() {
				t.shed(now)
			}
		case <-ctx.Done():
			t.close()
			return
		}
	}
}
