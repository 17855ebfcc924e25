package boltstorage

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit"
)

// filledFile returns the path of a closed file, whose partition has several pages of items.
func filledFile(t *testing.T) string {
	t.Helper()
	path := newPath(t)
	s := open(t, path, KeepTombstones)
	must(t, s.store(t.Context(), partition, numbered(0, 200)))
	must(t, s.Close())
	return path
}

// editBolt changes a file with bbolt alone.
func editBolt(t *testing.T, path string, edit func(*bbolt.Tx) error) {
	t.Helper()
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoFreelistSync: true})
	must(t, err)
	must(t, db.Update(edit))
	must(t, db.Close())
}

func TestOpenCreatesTheDirectoriesAndOnlyOneFile(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing", "too")
	open(t, filepath.Join(dir, "items.db"), PurgeTombstones)
	if files, err := os.ReadDir(dir); err != nil || len(files) != 1 {
		t.Errorf("the directory has %v: %v", files, err)
	}
}

func TestOpenNamesAnInvalidArgument(t *testing.T) {
	_, err := Open("", KeepTombstones)
	wantError(t, err, "path is empty")
	_, err = Open(newPath(t), 0)
	wantError(t, err, "use PurgeTombstones with NewDB")
	_, err = Open(t.TempDir(), KeepTombstones)
	wantError(t, err, "not a regular file")
	_, err = Open(filepath.Join(filledFile(t), "items.db"), KeepTombstones)
	wantError(t, err, "not a directory")
}

func TestOnlyOneOfSeveralOpensGetsTheFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := newPath(t)
		opened := make(chan *Store, 3)
		var opens sync.WaitGroup
		for range cap(opened) {
			opens.Go(func() {
				s, err := Open(path, KeepTombstones)
				if err != nil {
					wantError(t, err, "locked by another process")
					return
				}
				opened <- s
			})
		}
		opens.Wait()
		if len(opened) != 1 {
			t.Fatalf("the file is open %d times", len(opened))
		}
		must(t, (<-opened).Close())
	})
}

func TestOpenRejectsAWrongFileAndLeavesItAlone(t *testing.T) {
	truncate := func(size int) func(*testing.T, string) {
		return func(t *testing.T, path string) { must(t, os.Truncate(path, int64(size))) }
	}
	for name, test := range map[string]struct {
		spoil func(t *testing.T, path string)
		want  string
	}{
		"empty":                  {truncate(0), "the file is empty"},
		"cut in its first page":  {truncate(100), "no bbolt database"},
		"cut after its one page": {truncate(os.Getpagesize()), "no bbolt database"},
		"cut in its data":        {truncate(5 * os.Getpagesize()), "truncated"},
		"text": {func(t *testing.T, path string) {
			must(t, os.WriteFile(path, bytes.Repeat([]byte("text\n"), 10_000), 0o600))
		}, "no bbolt database"},
		"of another program": {func(t *testing.T, path string) {
			editBolt(t, path, func(tx *bbolt.Tx) error { return tx.DeleteBucket([]byte(formatBucket)) })
		}, "of another program"},
		"of a later release": {func(t *testing.T, path string) {
			editBolt(t, path, func(tx *bbolt.Tx) error {
				return tx.Bucket([]byte(formatBucket)).Put([]byte(formatKey), []byte("2"))
			})
		}, `has the format "2"`},
	} {
		t.Run(name, func(t *testing.T) {
			path := filledFile(t)
			test.spoil(t, path)
			before := readFile(t, path)
			_, err := Open(path, KeepTombstones)
			wantError(t, err, test.want)
			wantError(t, err, path)
			if !bytes.Equal(readFile(t, path), before) {
				t.Error("Open has changed the file")
			}
		})
	}
}

// format1Items are the items in testdata/format1.db.gz. They cover each kind of entry.
func format1Items() []clusterkit.Item {
	return []clusterkit.Item{
		item("\x00\xff", "binary", 1),
		{Key: "deleted", Value: []byte{}, Version: clusterkit.Version{Epoch: 1 << 52, Counter: 1 << 40}, Deleted: true},
		item("empty", "", 2),
		item(strings.Repeat("k", 32767), "the longest key without a subtree", 3),
		item(strings.Repeat("k", 70_000), "two subtrees", 4),
		item("large", strings.Repeat("v", 100_000), 5),
	}
}

// Never regenerate the file: it stands for the data that users have.
func TestAFileOfFormat1OpensWhole(t *testing.T) {
	unzipped, err := gzip.NewReader(bytes.NewReader(readFile(t, "testdata/format1.db.gz")))
	must(t, err)
	data, err := io.ReadAll(unzipped)
	must(t, err)
	path := newPath(t)
	must(t, os.WriteFile(path, data, 0o600))

	s := open(t, path, KeepTombstones)
	want := format1Items()
	for _, stored := range want {
		// The outdated write must find the stored item.
		must(t, s.store(t.Context(), partition, []clusterkit.Item{item(stored.Key, "outdated", 0)}))
	}
	got, err := list(t.Context(), s, partition, "")
	must(t, err)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the file has %d items, which differ from the %d that were stored", len(got), len(want))
	}
}
