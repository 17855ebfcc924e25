package boltstorage

import (
	"bytes"
	"os"
	"runtime"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit"
)

func TestAFlippedBitIsAnErrorUntilThePartitionIsDeleted(t *testing.T) {
	for name, offset := range map[string]int{"key": 0, "version": len("needle") + counterAt, "value": len("needle") + valueAt} {
		t.Run(name, func(t *testing.T) {
			path := newPath(t)
			s := open(t, path, KeepTombstones)
			must(t, s.store(t.Context(), partition, []clusterkit.Item{item("needle", "value", 1)}))
			must(t, s.store(t.Context(), "partition-2", numbered(0, 1)))
			must(t, s.Close())
			data := readFile(t, path)
			for rest := data; bytes.Contains(rest, []byte("needle")); { // a free page may have it too
				rest = rest[bytes.Index(rest, []byte("needle")):]
				rest[offset] ^= 1
				rest = rest[1:]
			}
			must(t, os.WriteFile(path, data, 0o600))

			s = open(t, path, KeepTombstones)
			_, err := list(t.Context(), s, partition, "")
			wantError(t, err, "is corrupt")
			wantError(t, err, partition)
			must(t, s.delete(t.Context(), partition))
			if left, other := count(t, s, partition), count(t, s, "partition-2"); left != 0 || other != 1 {
				t.Errorf("the partitions have %d and %d items, want 0 and 1", left, other)
			}
		})
	}
}

func TestAWriteReplacesACorruptItem(t *testing.T) {
	s := open(t, newPath(t), KeepTombstones)
	must(t, s.store(t.Context(), partition, []clusterkit.Item{item("key", "value", 1)}))
	must(t, s.file.update(func(tx *bbolt.Tx) error {
		return tx.Bucket(bucketName(partition)).Put([]byte("key"), bytes.Repeat([]byte{0xff}, valueAt))
	}))
	must(t, s.store(t.Context(), partition, []clusterkit.Item{item("key", "value", 1)}))
	if stored := count(t, s, partition); stored != 1 {
		t.Errorf("the partition has %d items, want 1", stored)
	}
}

func TestACorruptPageIsAnErrorAndNoCrash(t *testing.T) {
	t.Run("after Close", func(t *testing.T) { corruptEachPage(t, readFile(t, filledFile(t))) })
	t.Run("without a saved freelist", func(t *testing.T) {
		path := filledFile(t)
		editBolt(t, path, func(tx *bbolt.Tx) error { return setFreelistUnsaved(tx, true) })
		corruptEachPage(t, readFile(t, path))
	})
}

func corruptEachPage(t *testing.T, intact []byte) {
	pageSize := os.Getpagesize()
	detected := 0
	// The first two pages are copies of bbolt's header, and either one is enough.
	for page := 2; page < len(intact)/pageSize; page++ {
		for _, fill := range []byte{0x00, 0xff} {
			data := bytes.Clone(intact)
			copy(data[page*pageSize:], bytes.Repeat([]byte{fill}, pageSize))
			path := newPath(t)
			must(t, os.WriteFile(path, data, 0o600))
			if err := useEveryPage(t, path); err != nil {
				wantError(t, err, "corrupt")
				detected++
			}
		}
	}
	if detected == 0 {
		t.Error("no corruption was detected")
	}
}

// useEveryPage returns the error of Open or Read for a copy of filledFile. Without one, the items
// must be complete.
func useEveryPage(t *testing.T, path string) error {
	s, err := Open(path, KeepTombstones)
	if err != nil {
		return err
	}
	s.file.db.NoSync = true
	items, err := list(t.Context(), s, partition, "")
	if err == nil && len(items) != 200 {
		t.Errorf("Read yields %d of 200 items, and no error", len(items))
	}
	_ = s.store(t.Context(), partition, numbered(0, 200)) // may fail, but must leave no lock held
	must(t, s.store(t.Context(), "partition-2", numbered(0, 1)))
	must(t, s.Close())
	return err
}

func TestAFileThatIsTruncatedWhileOpenIsAnErrorAndNoHang(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot truncate a mapped file")
	}
	for _, pages := range []int{0, 2} {
		path := filledFile(t)
		s := open(t, path, KeepTombstones)
		must(t, os.Truncate(path, int64(pages*os.Getpagesize())))
		for name, err := range callAll(t.Context(), s) {
			if err == nil || !strings.Contains(err.Error(), "the file is corrupt") {
				t.Errorf("with %d pages left, %s returns %v", pages, name, err)
			}
		}
	}
}
