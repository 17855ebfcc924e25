package storage

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func never() bool { return false }

func diskUsage(t testing.TB, dir string) (size int64) {
	t.Helper()
	tables, err := filepath.Glob(filepath.Join(dir, "*.sst"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range tables {
		// A compaction may have removed the file since it was listed.
		if info, err := os.Stat(name); err == nil {
			size += info.Size()
		}
	}
	return size
}

// The disk space of dropped data is reclaimed after the last reader closes.
// Other data is kept.
func TestSpaceOfDroppedDataComesBack(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		opts := Options{Dir: t.TempDir(), MemTableBytes: minMemTableBytes, CollectPerSecond: 1 << 20, ReclaimDelay: 100 * time.Millisecond}
		s := mustOpen(t, opts)
		items := fillTables(t, s, 0, 40)
		fillTables(t, s, 1, 40)
		await.True(t, "both are in tables", func() bool { return diskUsage(t, opts.Dir) > 60<<20 })
		full := diskUsage(t, opts.Dir)
		snap, err := s.Snapshot(1)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Drop(1); err != nil {
			t.Fatal(err)
		}
		await.True(t, "all is marked as deleted", func() bool { return s.Garbage().Generations == 0 })
		if shown, err := readAll(snap); err != nil || len(shown) != items {
			t.Errorf("the snapshot has %d items, %v", len(shown), err)
		}
		if g := s.Garbage(); g.Reclaims != 0 {
			t.Errorf("%+v under an open snapshot", g)
		}
		snap.Close()
		await.True(t, "the space comes back", func() bool {
			// Half of the 80 MiB is left, and perhaps one table of filler data.
			return s.Garbage().Reclaims == 1 && diskUsage(t, opts.Dir) < 54<<20
		})
		t.Logf("%d MiB of tables before, %d after", full>>20, diskUsage(t, opts.Dir)>>20)
		if n := len(dump(t, s, 0)); n != items {
			t.Errorf("%d items of the other partition are left", n)
		}
		mustClose(t, s)
	})
}

// Badger would not compact a few large tables by itself. Their space is
// reclaimed as well: once for all partitions dropped in a row, and after the
// last snapshot of them is closed.
func TestSpaceComesBackFromFewTables(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		opts := Options{Dir: t.TempDir(), CollectPerSecond: 1 << 20, ReclaimDelay: 100 * time.Millisecond}
		s := mustOpen(t, opts)
		const partitions = 3
		items := 0
		for partition := range uint32(partitions) {
			items = fillTables(t, s, partition, 16)
		}
		snapshot, err := s.ReadSnapshot(0)
		if err != nil {
			t.Fatal(err)
		}
		for partition := range uint32(partitions) {
			if err := s.Drop(partition); err != nil {
				t.Fatal(err)
			}
		}
		await.True(t, "all is marked as deleted", func() bool { return s.Garbage().Generations == 0 })
		shown := 0
		if err := snapshot.Items(nil, nil, AllValues, func(Item) bool { shown++; return true }); err != nil || shown != items {
			t.Errorf("the snapshot has %d items, %v", shown, err)
		}
		if !s.shown() {
			t.Error("shown ignores an open snapshot")
		}
		snapshot.Close()
		if s.shown() {
			t.Error("shown counts a closed snapshot")
		}
		// A memtable of filler data remains.
		await.True(t, "the space comes back", func() bool { return s.Garbage().Reclaims > 0 && diskUsage(t, opts.Dir) < 20<<20 })
		if n := s.Garbage().Reclaims; n != 1 {
			t.Errorf("it came back in %d parts", n)
		}
	})
}

// fillTables writes some MiB into a partition, in values that are small enough for
// Badger, and returns their number. Long keys make that faster.
func fillTables(t *testing.T, s *Store, partition uint32, mib int) int {
	t.Helper()
	value, tail, n := strings.Repeat("v", layout.LargeValue-1), strings.Repeat("k", 6*layout.LargeValue), 0
	for range 4 * mib { // a transaction has a maximum number of writes
		var writes []Write
		for range (1 << 18) / (8 * layout.LargeValue) {
			n++
			writes = append(writes, set(uint64(n), fmt.Sprintf("%06d%s", n, tail), value))
		}
		mustApply(t, s, batch(partition, writes...))
	}
	return n
}

// A compaction keeps deleted data while a reader has an older snapshot. The
// space is reclaimed after that reader closes.
func TestSpaceComesBackFromTheLowestLevel(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		opts := Options{Dir: t.TempDir(), CollectPerSecond: 1 << 20, ReclaimDelay: 100 * time.Millisecond}
		s := mustOpen(t, opts)
		fill(t, s, 1, 10)
		fillTables(t, s, 0, 40)
		snap, err := s.Snapshot(1)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Drop(0); err != nil {
			t.Fatal(err)
		}
		await.True(t, "all is marked as deleted", func() bool { return s.Garbage().Generations == 0 })
		if err := s.compactUntil(t.Context(), never); err != nil {
			t.Fatal(err)
		}
		if kept := diskUsage(t, opts.Dir); kept < 40<<20 {
			t.Fatalf("an older reader keeps only %d bytes", kept)
		}
		snap.Close()
		await.True(t, "the space comes back", func() bool { return s.Garbage().Reclaims == 1 && diskUsage(t, opts.Dir) < 20<<20 })
	})
}

// Reclaiming needs free space first. With less free space than the reserve, the
// store reclaims nothing and continues to work.
func TestNothingIsReclaimedWithoutSpace(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		var full atomic.Bool
		opts := Options{Dir: t.TempDir(), CollectPerSecond: 1 << 20, ReclaimDelay: time.Hour, Free: func(string) (uint64, error) {
			if full.Load() {
				return defaultReserveBytes - 1, nil
			}
			return 1 << 40, nil
		}}
		s := mustOpen(t, opts)
		fillTables(t, s, 0, 40)
		if err := s.Drop(0); err != nil {
			t.Fatal(err)
		}
		await.True(t, "all is marked as deleted", func() bool { return s.Garbage().Generations == 0 })
		full.Store(true)
		last := s.db.MaxVersion()
		if again, err := s.reclaim(t.Context()); err != nil || !again {
			t.Fatalf("without space: again %t, %v", again, err)
		}
		if now := s.db.MaxVersion(); now != last {
			t.Errorf("%d transactions were committed without space", now-last)
		}
		full.Store(false)
		if again, err := s.reclaim(t.Context()); err != nil || again {
			t.Fatalf("with space: again %t, %v", again, err)
		}
		await.True(t, "the space comes back", func() bool { return diskUsage(t, opts.Dir) < 20<<20 })
		mustApply(t, s, batch(1, set(1, "a", "b")))
	})
}

func TestReclaimingBacksOff(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir(), ReclaimDelay: 8 * time.Second})
	for fruitless, want := range map[int]time.Duration{0: time.Second, 1: 2 * time.Second, 6: 64 * time.Second, 70: 64 * time.Second} {
		if got := s.reclaimDelay(fruitless); got != want {
			t.Errorf("after %d attempts: %v, want %v", fruitless, got, want)
		}
	}
}

func TestLongKeysAreDeleted(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir(), CollectPerSecond: 1 << 20})
	const n = 1000
	for i := 0; i < n; i += 100 {
		var writes []Write
		for k := range 100 {
			writes = append(writes, set(uint64(i+1), fmt.Sprintf("%06d%s", i+k, strings.Repeat("k", 4000)), ""))
		}
		mustApply(t, s, batch(0, writes...))
	}
	if err := s.Drop(0); err != nil {
		t.Fatal(err)
	}
	await.True(t, "all are deleted", func() bool { return s.Garbage().Deleted == n })
}
