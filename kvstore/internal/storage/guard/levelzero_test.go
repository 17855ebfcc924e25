package guard

import (
	"log/slog"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/badger/v4/table"
)

// While the first compaction of a database is slow, Badger merges the later tables of level zero. It
// finds no lower table for their tombstones to hide, and drops them.
func TestMergeWithinLevelZeroKeepsItsTombstones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// Only compactor 0 merges within level zero, and a random one begins the first compaction.
		for merged := false; !merged; {
			merged = mergesBehindTheFirstCompaction(t)
		}
	})
}

func mergesBehindTheFirstCompaction(t *testing.T) bool {
	w := &world{t: t, model: map[string]string{"a": ""}, logger: slog.New(slog.DiscardHandler), stallTables: 15}
	w.open(t.TempDir())
	set := func(key string) func(*badger.Txn) error {
		return func(txn *badger.Txn) error { return txn.Set([]byte(key), []byte("v")) }
	}
	deleteA := func(txn *badger.Txn) error { return txn.Delete([]byte("a")) }
	// The second table does not overlap the first, so the first compaction takes only that.
	for i, write := range []func(*badger.Txn) error{set("a"), set("z"), deleteA, set("z"), set("z")} {
		must(t, w.db.Update(write))
		w.restart()
		old := time.Now().Add(-time.Minute)
		must(t, os.Chtimes(table.NewFilename(uint64(i+1), w.dir), old, old))
	}
	must(t, w.db.Close())

	w.Guard = New(w.dir, w.logger)
	w.Pause()
	db, err := badger.Open(badger.DefaultOptions(w.dir).WithLogger(w).WithCompression(options.None).WithBlockCacheSize(0).
		WithNumCompactors(2).WithNumLevelZeroTables(1).WithMemTableSize(1 << 20).WithValueThreshold(4 << 10).WithValueLogFileSize(1 << 20))
	must(t, err)
	defer func() { must(t, db.Close()) }()
	w.db = db
	first := make(chan int, 10)
	slowDisk := make(chan struct{})
	w.Resume(&Owner{DB: db, Fail: func(err error) error { return err }, Borrow: w.borrow, Pace: func(uint64) {
		first <- w.running.Load().compactor
		<-slowDisk
	}})
	compactor := <-first
	<-time.After(2 * time.Second) // the other compactor has started
	close(slowDisk)
	<-time.After(time.Second)
	if w.wrong() > 0 {
		t.Error("the deleted key exists again")
	}
	return compactor == 1
}
