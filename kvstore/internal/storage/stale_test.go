package storage

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func smallStore(t *testing.T) Options {
	return Options{Dir: t.TempDir(), MemTableBytes: minMemTableBytes, ScrubBytesPerSecond: -1}
}

// compactAll moves all writes into the lowest level, without the tombstones that no reader needs.
func compactAll(t *testing.T, s *Store) {
	t.Helper()
	synctest.Wait()
	check(t, s.compactUntil(t.Context(), func() bool { return false }))
}

// keepMemtable copies the file of the present memtable. putBack writes it to the closed store, as if
// a reader had kept it until a crash, and Badger had then compacted the lower levels first.
func keepMemtable(t *testing.T, s *Store) (putBack func()) {
	t.Helper()
	name := filepath.Join(s.opts.Dir, fmt.Sprintf("%05d.mem", s.newestMemtable()))
	content, err := os.ReadFile(name)
	check(t, err)
	return func() { check(t, os.WriteFile(name, content, 0o600)) }
}

func TestStaleMemtableBringsNoKeyBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := smallStore(t)
		s := mustOpen(t, opts)
		mustApply(t, s, batch(1, set(1, "deleted", "old"), set(2, "kept", "v")))
		putBack := keepMemtable(t, s)
		mustApply(t, s, batch(1, del(3, "deleted")))
		compactAll(t, s)
		mustClose(t, s)
		putBack()

		var inspected []string
		_, err := Inspect(opts.Dir, []byte("dk"), func(_ uint32, key, _ []byte) { inspected = append(inspected, string(key)) })
		if err != nil || fmt.Sprint(inspected) != "[kept]" {
			t.Errorf("an offline read finds %q, %v", inspected, err)
		}
		s = mustOpen(t, opts)
		wantValue(t, s, 1, "deleted", "")
		wantValue(t, s, 1, "kept", "v")
		if left, _ := filepath.Glob(filepath.Join(opts.Dir, "*.stale")); len(left) > 0 {
			t.Errorf("%s stay although all keys are intact", left)
		}
	})
}

// Nothing of the partition is left that would be newer than the memtable.
func TestStaleMemtableBringsNoDroppedPartitionBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := smallStore(t)
		mustClose(t, mustOpen(t, opts))
		s := mustOpen(t, opts)
		mustApply(t, s, batch(1, set(1, "k", "v")))
		putBack := keepMemtable(t, s)
		check(t, s.Drop(1))
		await.True(t, "the cleanup has deleted its mark", func() bool { return !hasKey(s, layout.Generation{Partition: 1, Number: 1}.Mark()) })
		compactAll(t, s)
		mustClose(t, s)
		s = mustOpen(t, opts)
		synctest.Wait()
		check(t, s.db.Flatten(1)) // drops the tombstone of the last padding, and writes no new one
		mustClose(t, s)
		putBack()

		if left := mustOpen(t, opts).Checkpoints(); len(left) > 0 {
			t.Errorf("the store has %v", left)
		}
	})
}

func hasKey(s *Store, key []byte) bool {
	return s.db.View(func(txn *badger.Txn) error {
		_, err := txn.Get(key)
		return err
	}) == nil
}

// While a snapshot is loaded, its generation has a garbage mark and a load record.
func TestRecordsOfAFinishedLoadDeleteNoReplica(t *testing.T) {
	for _, name := range []string{"in a stale memtable", "replayed by release 0.6.0"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				opts := smallStore(t)
				s, source := mustOpen(t, opts), mustOpen(t, smallStore(t))
				mustApply(t, source, batch(1, set(1, "k", "v")))
				loader := transfer(t, source, s, 1)
				putBack := keepMemtable(t, s)
				check(t, loader.Commit())
				mark := currentGeneration(s, 1).Mark()
				compactAll(t, s)
				mustClose(t, s)
				putBack()
				if name == "replayed by release 0.6.0" {
					db, err := badger.Open(badgerOptions(opts))
					check(t, err)
					check(t, db.Close())
				}

				s = mustOpen(t, opts)
				if hasKey(s, mark) || hasKey(s, layout.LoadKey(1)) {
					t.Error("the current generation has a garbage mark or a load record")
				}
				check(t, s.DiscardLoad(1))
				await.True(t, "the cleanup is idle", func() bool { return s.Garbage().Generations == 0 })
				wantValue(t, s, 1, "k", "v")
			})
		})
	}
}

// The table of the memtable is lost, so the file has the last copy of its keys.
func TestStaleMemtableStaysWhileKeysAreMissing(t *testing.T) {
	opts := smallStore(t)
	s := mustOpen(t, opts)
	mustApply(t, s, batch(1, set(1, "lost", "v")))
	putBack := keepMemtable(t, s)
	mustClose(t, s)
	s = mustOpen(t, opts)
	mustApply(t, s, batch(1, set(2, "later", "v")))
	mustClose(t, s)
	putBack()
	check(t, os.Remove(filepath.Join(opts.Dir, "000001.sst")))
	check(t, os.WriteFile(filepath.Join(opts.Dir, "UNCHECKED"), nil, 0o600))

	s = mustOpen(t, opts)
	wantDamaged(t, s, 1)
	filesOf(t, opts.Dir, "*.stale")
}
