package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func filesOf(t testing.TB, dir, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(files) == 0 {
		t.Fatalf("no %s in %s: %v", pattern, dir, err)
	}
	return files
}

// vanish removes a key from Badger behind the store's back.
func vanish(t *testing.T, s *Store, g layout.Generation, key string) {
	t.Helper()
	check(t, s.db.Update(func(txn *badger.Txn) error { return txn.Delete(g.Key([]byte(key))) }))
	s.republish()
}

func currentGeneration(s *Store, partition uint32) layout.Generation {
	c, _ := s.Checkpoint(partition)
	return layout.Generation{Partition: partition, Number: c.Generation}
}

func longKey(i int) string { return fmt.Sprintf("%06d%s", i*7919%100_000, strings.Repeat("k", 4000)) }

// Files are in the way of some tables of a compaction, while keys are written and read.
func TestCompactionThatCannotCreateTablesLosesNothing(t *testing.T) {
	need.FullSpeed(t)
	opts := Options{Dir: t.TempDir(), MemTableBytes: minMemTableBytes, ScrubBytesPerSecond: -1}
	s := mustOpen(t, opts)
	for table := 20; table < 40; table += 2 {
		check(t, os.WriteFile(filepath.Join(opts.Dir, fmt.Sprintf("%06d.sst", table)), nil, 0o600))
	}
	var written atomic.Int64
	write := func(from int) {
		var writes []Write
		for i := from; i < from+100; i++ {
			writes = append(writes, set(1, longKey(i), fmt.Sprint(i)))
		}
		mustApply(t, s, batch(1, writes[:50]...), batch(1, writes[50:]...))
		written.Store(max(written.Load(), int64(from+100)))
	}
	write(0)
	var reader sync.WaitGroup
	var done atomic.Bool
	defer done.Store(true)
	reader.Go(func() {
		for i := 0; !done.Load() && !t.Failed(); i = (i + 1) % int(written.Load()) {
			wantValue(t, s, 1, longKey(i), fmt.Sprint(i))
		}
	})
	const keys = 20_000
	for i := 0; i < keys; i += 100 {
		write(i)
	}
	again := 0
	await.True(t, "level zero is compacted", func() bool {
		for range 20 {
			s.recent.Clear() // so that the writes read the tables
			mustApply(t, s, batch(1, set(1, longKey(again), fmt.Sprint(again))))
			again = (again + 1) % keys
		}
		return s.db.Levels()[6].NumTables > 0
	})
	_, err := s.Verify(t.Context(), 1, unlimited)
	done.Store(true)
	reader.Wait()
	check(t, err)
	mustClose(t, s)
	s = mustOpen(t, opts)
	if n := len(dump(t, s, 1)); n != keys {
		t.Errorf("%d of %d keys are left", n, keys)
	}
}

func TestLostKeysAreNeverReportedAsAbsent(t *testing.T) {
	opts := Options{Dir: t.TempDir(), ScrubBytesPerSecond: -1}
	s := mustOpen(t, opts)
	mustApply(t, s, batch(1, set(1, "counter", "41"), set(2, "other", "x")), batch(2, set(1, "whole", "y")))
	vanish(t, s, currentGeneration(s, 1), "counter")
	for range 2 {
		mustClose(t, s)
		s = mustOpen(t, opts)
		if _, err := s.Get(1, []byte("counter")); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("the lost key: %v", err)
		}
		r, err := s.ReadSnapshot(1)
		check(t, err)
		left := 0
		err = r.Items(nil, nil, AllValues, func(Item) bool { left++; return true })
		r.Close()
		if left != 1 || !errors.Is(err, ErrCorrupt) {
			t.Errorf("a scan returns %d items and ends with %v", left, err)
		}
		wantValue(t, s, 2, "whole", "y")
		wantValue(t, s, 2, "absent", "")
	}
}

func TestLostValueFileTakesNoOtherValuesWithIt(t *testing.T) {
	opts := Options{Dir: t.TempDir(), ScrubBytesPerSecond: -1}
	s, source := mustOpen(t, opts), mustOpen(t, Options{Dir: t.TempDir()})
	value := strings.Repeat("v", 1000)
	for i := range 50 {
		for _, to := range []*Store{s, source} {
			mustApply(t, to, batch(1, set(uint64(i+1), fmt.Sprint(i), value)))
		}
	}
	mustClose(t, s)
	check(t, os.Remove(filesOf(t, opts.Dir, "values/*")[0]))
	s = mustOpen(t, opts)
	check(t, transfer(t, source, s, 1).Commit())
	await.True(t, "the damaged copy is deleted", func() bool { return s.Garbage().Generations == 0 })
	for i := range 25 {
		mustApply(t, s, batch(1, del(uint64(100+i), fmt.Sprint(i))))
	}
	if _, used := s.values.Sizes(); used < 25*1000 {
		t.Errorf("only %d bytes count as used", used)
	}
	for i := 25; i < 50; i++ {
		wantValue(t, s, 1, fmt.Sprint(i), value)
	}
}

func TestOpenSnapshotKeepsOnlyItsOwnValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys, size = 64, 16 << 10
		s := mustOpen(t, Options{Dir: t.TempDir(), ValueFileBytes: keys * size / 4})
		write := func(round int) {
			var writes []Write
			for i := range keys {
				writes = append(writes, set(uint64(round+1), fmt.Sprint(i), strings.Repeat(fmt.Sprint(round), size)))
			}
			mustApply(t, s, batch(1, writes...))
		}
		write(0)
		r, err := s.ReadSnapshot(1)
		check(t, err)
		defer r.Close()
		for round := 1; round < 10; round++ {
			write(round)
		}
		await.True(t, "the values take three times their size at most", func() bool {
			files, _ := s.values.Sizes()
			return files <= 3*keys*size
		})
		old := 0
		check(t, r.Items(nil, nil, AllValues, func(i Item) bool {
			old += strings.Count(string(i.Data), "0")
			return true
		}))
		if old != keys*size {
			t.Errorf("the snapshot shows %d of %d bytes", old, keys*size)
		}
	})
}

// A crash or a full disk can leave a file that was created and never written.
func TestEmptyFilesDoNotPreventAStart(t *testing.T) {
	for _, name := range []string{"000001.vlog", "000009.vlog", "00009.mem", "000009.sst", "DISCARD", "KEYREGISTRY", "LOCK", "MANIFEST-REWRITE", "values/00000009.values"} {
		t.Run(name, func(t *testing.T) {
			opts, value := Options{Dir: t.TempDir()}, strings.Repeat("v", 100)
			s := mustOpen(t, opts)
			mustApply(t, s, batch(1, set(1, "k", value)))
			mustClose(t, s)
			check(t, os.WriteFile(filepath.Join(opts.Dir, name), nil, 0o600))
			wantValue(t, mustOpen(t, opts), 1, "k", value)
		})
	}
}

// Without a file that has data, the store refuses to start. So the file can be put back.
func TestMissingFilesCanBePutBack(t *testing.T) {
	for _, name := range []string{"MANIFEST", "000001.sst"} {
		t.Run(name, func(t *testing.T) {
			opts := Options{Dir: t.TempDir()}
			s := mustOpen(t, opts)
			mustApply(t, s, batch(1, set(1, "k", "v")))
			mustClose(t, s)
			file, away := filepath.Join(opts.Dir, name), filepath.Join(t.TempDir(), name)
			check(t, os.Rename(file, away))
			opts.StoreID = "store"
			if s, err := Open(opts); err == nil {
				mustClose(t, s)
				t.Error("the store opens")
			} else if !strings.Contains(err.Error(), name) {
				t.Errorf("the error does not name the file: %v", err)
			}
			check(t, os.Rename(away, file))
			wantValue(t, mustOpen(t, opts), 1, "k", "v")
		})
	}
}

// On a full disk, no further writes make Badger compact, and a file is worth rewriting long
// before half of it is unused.
func TestDeletionsFreeAFullDisk(t *testing.T) {
	need.FullSpeed(t)
	for name, tc := range map[string]struct {
		keys       int
		tail, data int
		size       func(*Store) int64
	}{
		"large values": {3000, 0, 4000, func(s *Store) int64 { size, _ := s.values.Sizes(); return size }},
		"tables":       {18_000, 4000, 1, func(s *Store) int64 { return s.tableSpace().Size() }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := mustOpen(t, Options{Dir: t.TempDir(), MemTableBytes: minMemTableBytes, Free: func(string) (uint64, error) { return 380 << 20, nil }})
				tail, data := strings.Repeat("k", tc.tail), strings.Repeat("v", tc.data)
				each := func(step int, write func(key string) Write) {
					for from := 0; from < tc.keys; from += 150 {
						var writes []Write
						for i := from; i < from+150; i += step {
							writes = append(writes, write(fmt.Sprint(i, tail)))
						}
						mustApply(t, s, batch(1, writes...))
					}
				}
				each(1, func(key string) Write { return set(1, key, data) })
				if tc.tail > 0 {
					check(t, s.writeOut(t.Context()))
				}
				each(3, func(key string) Write { return del(2, key) })
				written := int64(tc.keys * (tc.data + 2*tc.tail)) // such keys are in the index as well
				await.True(t, "a fifth of the space is free", func() bool { return tc.size(s) < written*4/5 })
				if n := len(dump(t, s, 1)); n != tc.keys*2/3 {
					t.Errorf("%d of %d keys are left", n, tc.keys*2/3)
				}
			})
		})
	}
}

func TestKeysAreCheckedPageByPage(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir(), ScrubBytesPerSecond: -1})
	mustApply(t, s, batch(1, set(1, "a", "1"), set(2, "b", "2"), set(3, "c", "3")))
	pages := func(r *ReadSnapshot) error {
		for _, below := range []string{"b", "c", "b", "c"} { // clients repeat pages
			check(t, r.CheckKeys(t.Context(), []byte(below)))
		}
		return errors.Join(r.CheckKeys(t.Context(), nil), r.CheckKeys(t.Context(), nil))
	}
	check(t, s.withSnapshot(1, pages))
	vanish(t, s, currentGeneration(s, 1), "b")
	if err := s.withSnapshot(1, pages); !errors.Is(err, ErrCorrupt) {
		t.Errorf("with a lost key: %v", err)
	}
	wantDamaged(t, s, 1)
}

func TestSlowScrubKeepsNoSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := Options{Dir: t.TempDir(), ScrubBytesPerSecond: 1}
		s := mustOpen(t, opts)
		value := strings.Repeat("v", 4*scrubStep)
		mustApply(t, s, batch(1, set(1, "a", value), set(2, "b", value)))
		mustClose(t, s)
		s = mustOpen(t, opts)
		await.True(t, "the scrub has begun", func() bool { n, _ := s.Scrubbed(); return n > 0 })
		mustApply(t, s, batch(1, del(3, "a"), del(4, "b")))
		await.True(t, "the values are removed", func() bool { size, _ := s.values.Sizes(); return size == 0 })
	})
}

func TestFullDiskMovesNoValuesThatASnapshotKeeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const file = 64 << 10
		var asked atomic.Int64
		s := mustOpen(t, Options{Dir: t.TempDir(), ValueFileBytes: file, Free: func(string) (uint64, error) { asked.Add(1); return 380 << 20, nil }})
		var sets, deletions []Write
		for i := range 300 {
			if sets = append(sets, set(1, fmt.Sprint(i), strings.Repeat("v", 4000))); i%3 == 0 {
				deletions = append(deletions, del(2, fmt.Sprint(i)))
			}
		}
		mustApply(t, s, batch(1, sets...))
		before, _ := s.values.Sizes()
		check(t, s.withSnapshot(1, func(*ReadSnapshot) error {
			mustApply(t, s, batch(1, deletions...))
			await.True(t, "the collector has had many turns", func() bool { signal(s.unused); return asked.Load() > 100 })
			if size, _ := s.values.Sizes(); size > before+file || !s.SnapshotsAreCostly() {
				t.Errorf("the files have grown from %d to %d bytes, costly is %v", before, size, s.SnapshotsAreCostly())
			}
			return nil
		}))
		await.True(t, "the space is free", func() bool { size, _ := s.values.Sizes(); return size < before*4/5 })
	})
}
