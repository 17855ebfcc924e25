package boltstorage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/storagetest"
)

const partition = "partition-1"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want one with %q", err, text)
	}
}

func newPath(t testing.TB) string { return filepath.Join(t.TempDir(), "items.db") }

// open returns a store that is closed at the end of the test. It skips the fsyncs, to save time.
func open(t testing.TB, path string, tombstones Tombstones) *Store {
	t.Helper()
	s, err := Open(path, tombstones)
	must(t, err)
	s.file.db.NoSync = true
	t.Cleanup(func() { _ = s.Close() }) // some tests corrupt the file
	return s
}

func item(key, value string, counter uint64) clusterkit.Item {
	return clusterkit.Item{Key: key, Value: []byte(value), Version: clusterkit.Version{Epoch: 1, Counter: counter}}
}

// numbered returns items with the keys from first on, and values of 100 bytes.
func numbered(first, count int) []clusterkit.Item {
	items := make([]clusterkit.Item, count)
	for i := range items {
		items[i] = item(fmt.Sprintf("key-%07d", first+i), strings.Repeat("v", 100), 1)
	}
	return items
}

func list(ctx context.Context, s *Store, partitionID, after string) (items []clusterkit.Item, err error) {
	err = s.read(ctx, partitionID, after, 0, func(item clusterkit.Item) bool {
		item.Value = bytes.Clone(item.Value)
		items = append(items, item)
		return true
	})
	return items, err
}

func count(t *testing.T, s *Store, partitionID string) int {
	t.Helper()
	items, err := list(t.Context(), s, partitionID, "")
	must(t, err)
	return len(items)
}

// usage returns the number of commits so far, and the bytes up to the last page in use.
func usage(t *testing.T, s *Store) (commits int, size int64) {
	t.Helper()
	must(t, s.file.view(func(tx *bbolt.Tx) error {
		commits = tx.ID()
		size = tx.Size()
		return nil
	}))
	return commits, size
}

func TestStoreFollowsTheContract(t *testing.T) {
	for name, tombstones := range map[string]Tombstones{"keep": KeepTombstones, "purge": PurgeTombstones} {
		t.Run(name, func(t *testing.T) {
			path := newPath(t)
			s := open(t, path, tombstones)
			must(t, storagetest.TestStorage(t.Context(), s.Storage(), storagetest.Options{
				PurgesTombstones: tombstones == PurgeTombstones,
				MaxKeyBytes:      3*segmentBytes + 1,
				StoreAll:         s.StoreAll,
				Reopen: func() (clusterkit.Storage, error) {
					if err := s.Close(); err != nil {
						return clusterkit.Storage{}, err
					}
					return open(t, path, tombstones).Storage(), nil
				},
			}))
		})
	}
}

func TestAQueueDoesNotGrowTheFile(t *testing.T) {
	s := open(t, newPath(t), PurgeTombstones)
	var early int64
	for round := range 100 {
		items := numbered(round*200, 200)
		must(t, s.store(t.Context(), partition, items))
		for i := range items {
			items[i].Deleted = true
		}
		must(t, s.store(t.Context(), partition, items))
		if round == 5 {
			_, early = usage(t, s)
		}
	}
	if _, size := usage(t, s); size > 2*early {
		t.Errorf("the file has grown from %d to %d bytes", early, size)
	}
	if left := count(t, s, partition); left > 0 {
		t.Errorf("a listing still passes %d tombstones", left)
	}
}

func TestALargePartitionIsDeletedInSmallTransactions(t *testing.T) {
	s := open(t, newPath(t), KeepTombstones)
	items := numbered(0, 3*shrinkEntries)
	items = append(items, item("a large value", strings.Repeat("v", 2*largeRecordBytes), 1))
	items = append(items, item(strings.Repeat("a", 2*segmentBytes), "a long key", 1))
	must(t, s.store(t.Context(), partition, items))
	must(t, s.store(t.Context(), "partition-10", numbered(0, 3)))

	before, _ := usage(t, s)
	must(t, s.delete(t.Context(), partition))
	must(t, s.delete(t.Context(), partition)) // needs no commit
	if after, _ := usage(t, s); after-before != 4 {
		t.Errorf("the deletion took %d commits, want 4", after-before)
	}
	if left, other := count(t, s, partition), count(t, s, "partition-10"); left != 0 || other != 3 {
		t.Errorf("the partitions have %d and %d items, want 0 and 3", left, other)
	}
}

func TestAMigrationFillsItsPages(t *testing.T) {
	s := open(t, newPath(t), KeepTombstones)
	for batch := range 10 {
		must(t, s.store(t.Context(), partition, numbered(batch*1000, 1000)))
	}
	const itemBytes = 16 + 11 + valueAt + 100 // bbolt's header, the key and the record
	if _, size := usage(t, s); size > 10_000*itemBytes*3/2 {
		t.Errorf("10,000 items of %d bytes take %d bytes", itemBytes, size)
	}
}

func TestAnItemThatWouldMakeItsPartitionUnreadableIsRejected(t *testing.T) {
	s := open(t, newPath(t), KeepTombstones)
	wantError(t, s.store(t.Context(), partition, []clusterkit.Item{item("", "value", 1)}), "Item.Key is empty")
	wantError(t, s.store(t.Context(), partition, []clusterkit.Item{item("a", "", 1), {Key: "b"}}), `Item.Version of the key "b" is zero`)
	if stored := count(t, s, partition); stored > 0 {
		t.Errorf("the failed calls have stored %d items", stored)
	}
}

// callAll returns the errors of all four operations.
func callAll(ctx context.Context, s *Store) map[string]error {
	_, readErr := list(ctx, s, partition, "")
	return map[string]error{
		"Read":     readErr,
		"Store":    s.store(ctx, partition, numbered(0, 2)),
		"StoreAll": s.StoreAll(ctx, map[string][]clusterkit.Item{partition: numbered(0, 2)}),
		"Delete":   s.delete(ctx, partition),
	}
}

func TestACanceledCallChangesNothing(t *testing.T) {
	s := open(t, newPath(t), KeepTombstones)
	must(t, s.store(t.Context(), partition, numbered(0, 1)))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for name, err := range callAll(ctx, s) {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%s returns %v", name, err)
		}
	}
	if stored := count(t, s, partition); stored != 1 {
		t.Errorf("the partition has %d items, want 1", stored)
	}
}

func TestAClosedStoreReturnsErrClosed(t *testing.T) {
	s := open(t, newPath(t), KeepTombstones)
	must(t, s.Close())
	must(t, s.Close())
	for name, err := range callAll(t.Context(), s) {
		if !errors.Is(err, fs.ErrClosed) {
			t.Errorf("%s returns %v", name, err)
		}
	}
}

func TestAPanicOfYieldIsNotTakenForCorruption(t *testing.T) {
	s := open(t, newPath(t), KeepTombstones)
	must(t, s.store(t.Context(), partition, numbered(0, 1)))
	defer func() {
		if cause := recover(); cause != "a bug" {
			t.Errorf("the panic is %v", cause)
		}
		must(t, s.Close())
	}()
	t.Error(s.read(t.Context(), partition, "", 1, func(clusterkit.Item) bool { panic("a bug") }))
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return data
}
