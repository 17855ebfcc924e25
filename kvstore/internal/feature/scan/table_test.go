package scan

import (
	"math"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// A snapshot is kept as long as its client reads new pages. The storage cannot be
// closed before all snapshots are, so none is forgotten.
func TestScansEndWithoutProgress(t *testing.T) {
	store, err := storage.Open(storage.Options{Dir: testdisk.TempDir(t), StoreID: "s"})
	if err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	var kept Table
	const slow, stuck, forgotten = 1, 2, 3
	for id := uint64(slow); id <= forgotten; id++ {
		snapshot, err := store.ReadSnapshot(0)
		if err != nil {
			t.Fatal(err)
		}
		kept.keep(&scan{id: id, snapshot: replica.NewSnapshot(snapshot, nil)}, false, begin)
	}
	read := func(id uint64, from int, now time.Time) {
		if s, done := kept.use(id, []byte{byte(from)}, now); s != nil {
			done(false)
		} else if id == slow {
			t.Fatalf("the snapshot of a slow client has ended after %v", now.Sub(begin))
		}
	}

	now := begin
	for page := range 100 { // two and a half hours
		now = now.Add(scanIdle - 30*time.Second)
		read(slow, 1+page, now)
		read(stuck, 1, now) // always the same page
		kept.expire(now, math.MaxUint64)
	}
	if kept.Len() != 1 {
		t.Errorf("%d snapshots are kept, want that of the slow client", kept.Len())
	}
	kept.expire(now, scanReserve-1)
	if kept.Len() != 0 {
		t.Error("an old snapshot keeps data on a disk that is nearly full")
	}
	if err := store.Close(); err != nil {
		t.Error(err)
	}
}

// A scan that needs its snapshot keeps it, however many others begin that do not.
func TestReplaceableScansAreDroppedFirst(t *testing.T) {
	store, err := storage.Open(storage.Options{Dir: testdisk.TempDir(t), StoreID: "s"})
	if err != nil {
		t.Fatal(err)
	}
	now, last := time.Now(), uint64(0)
	var kept Table
	begin := func(scans int, replaceable bool) (first uint64) {
		for range scans {
			snapshot, err := store.ReadSnapshot(0)
			if err != nil {
				t.Fatal(err)
			}
			last++
			now = now.Add(time.Millisecond)
			kept.keep(&scan{id: last, snapshot: replica.NewSnapshot(snapshot, nil)}, replaceable, now)
		}
		return last - uint64(scans) + 1
	}
	first := begin(1, false)
	begin(2*maxScans, true)
	begin(maxScans-1, false)
	begin(maxScans, true)
	if kept.kept[first] == nil {
		t.Error("replaceable scans have pushed out one that is not")
	}
	if kept.Len() != maxScans {
		t.Errorf("%d scans are kept, want %d", kept.Len(), maxScans)
	}
	kept.close()
	if err := store.Close(); err != nil {
		t.Error(err)
	}
}

func TestOnlyScansInUseKeepCostlySnapshots(t *testing.T) {
	store, err := storage.Open(storage.Options{Dir: testdisk.TempDir(t), StoreID: "s"})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	var kept Table
	defer kept.close()
	const backup, abandoned, replaceable = 0, 1, 2
	now := time.Now()
	for id, idle := range []time.Duration{backup: 17 * time.Second, abandoned: time.Minute, replaceable: 0} {
		snapshot, err := store.ReadSnapshot(0)
		if err != nil {
			t.Fatal(err)
		}
		kept.keep(&scan{id: uint64(id), snapshot: replica.NewSnapshot(snapshot, nil)}, id == replaceable, now.Add(-idle))
	}
	if kept.shed(now); kept.Len() != 1 || kept.kept[backup] == nil {
		t.Errorf("%v are kept, want only the backup", kept.kept)
	}
}
