package storage

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// logged is the data of a value in the value log.
var logged = strings.Repeat("x", 2<<10)

// largeValues returns writes of n large values, which end with the text.
func largeValues(lsn uint64, n int, text string) []Write {
	var writes []Write
	for i := range n {
		writes = append(writes, set(lsn, fmt.Sprint(i), logged+text))
	}
	return writes
}

func wantLarge(t *testing.T, s *Store, n int, text string) {
	t.Helper()
	for i := range n {
		wantValue(t, s, 1, fmt.Sprint(i), logged+text)
	}
}

func TestSpaceOfLargeValuesComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 1000
		opts := Options{Dir: t.TempDir(), ValueFileBytes: 64 << 10}
		s := mustOpen(t, opts)
		mustApply(t, s, batch(1, largeValues(1, n, "old")...))
		snap, err := s.Snapshot(1)
		if err != nil {
			t.Fatal(err)
		}
		mustApply(t, s, batch(1, largeValues(2, n, "new")...))
		if items, err := readAll(snap); err != nil || len(items) != n || !strings.HasSuffix(string(items[0].Data), "old") {
			t.Errorf("the snapshot has %d items, %v", len(items), err)
		}
		snap.Close()
		compact := func(what string) {
			t.Helper()
			await.True(t, what, func() bool {
				size, used := s.values.Sizes()
				return used > 0 && size < 2*used+2*opts.ValueFileBytes
			})
		}
		compact("the files of the old values are removed")
		wantLarge(t, s, n, "new")

		// Two of three values become unused, in all files.
		var writes []Write
		for i := range n {
			if i%3 > 0 {
				writes = append(writes, del(3, fmt.Sprint(i)))
			}
		}
		before, _ := s.values.Sizes()
		mustApply(t, s, batch(1, writes...))
		compact("the remaining values are moved together")
		if after, _ := s.values.Sizes(); after > before*3/4 {
			t.Errorf("the files have %d bytes after and %d before", after, before)
		}
		for range 2 {
			for i := 0; i < n; i += 3 {
				wantValue(t, s, 1, fmt.Sprint(i), logged+"new")
			}
			mustClose(t, s)
			s = mustOpen(t, opts)
		}
		await.True(t, "the values are counted again", func() bool { _, used := s.values.Sizes(); return used > 0 })
		if err := s.Drop(1); err != nil {
			t.Fatal(err)
		}
		await.True(t, "all files are removed", func() bool {
			files, err := os.ReadDir(filepath.Join(opts.Dir, "values"))
			return err == nil && len(files) == 0
		})
	})
}

func TestSpaceComesBackWithoutWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 100
		s := mustOpen(t, Options{Dir: t.TempDir(), ValueFileBytes: int64(2 * n * len(logged))})
		mustApply(t, s, batch(1, largeValues(1, n, "")...))
		if err := s.Drop(1); err != nil {
			t.Fatal(err)
		}
		await.True(t, "the file is removed", func() bool { size, _ := s.values.Sizes(); return size == 0 })
	})
}

// TestSpaceOfMovedValuesComesBack deletes values that were moved to a new file.
func TestSpaceOfMovedValuesComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 3000
		s := mustOpen(t, Options{Dir: t.TempDir(), ValueFileBytes: int64(n * 3 / 2 * len(logged))})
		mustApply(t, s, batch(1, largeValues(1, n, "")...))
		mustApply(t, s, batch(2, largeValues(2, n/5, "")...))
		if err := s.Drop(1); err != nil {
			t.Fatal(err)
		}
		await.True(t, "the other values are in a new file", func() bool {
			size, _ := s.values.Sizes()
			return size < n*int64(len(logged))
		})
		if err := s.Drop(2); err != nil {
			t.Fatal(err)
		}
		await.True(t, "the files are removed", func() bool { size, _ := s.values.Sizes(); return size == 0 })
	})
}
