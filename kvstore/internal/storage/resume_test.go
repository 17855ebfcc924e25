package storage

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// origin returns the origin of the loads in these tests.
func origin(snap *Snapshot) Origin {
	c := snap.Checkpoint()
	return Origin{Incarnation: 7, Node: "a", Store: "disk-a", Pin: "pin", Base: c.Position, Sum: c.Sum}
}

// A load that a crash interrupts at any step continues after the data on disk,
// and ends with the same data.
func TestLoadsResumeAfterACrashAtAnyStep(t *testing.T) {
	need.Time(t)
	source := mustOpen(t, Options{Dir: t.TempDir()})
	fill(t, source, 1, 500)
	mustApply(t, source, batch(1, set(501, "long", strings.Repeat("x", inlineLimit-1))))
	snap, err := source.Snapshot(1)
	if err != nil {
		t.Fatal(err)
	}
	defer snap.Close()
	want := dump(t, source, 1)

	opts := Options{Dir: t.TempDir(), MemTableBytes: minMemTableBytes}
	s := mustOpen(t, opts)
	mustApply(t, s, batch(1, set(1, "stale", "x")))
	l, err := s.Load(1, origin(snap))
	if err != nil {
		t.Fatal(err)
	}
	flushed, steps := uint64(0), 0
	crash := func() {
		steps++
		s := mustOpen(t, Options{Dir: copyDir(t, opts.Dir), MemTableBytes: minMemTableBytes})
		wantValue(t, s, 1, "stale", "x")
		if got := s.loads[1]; got == nil || got.origin != origin(snap) {
			t.Errorf("step %d: the unfinished load is %+v, want %+v", steps, got, origin(snap))
		}
		l, err := s.Resume(1)
		if err != nil {
			t.Fatal(err)
		}
		if got := l.Loaded().Sum.Count; got < flushed {
			t.Errorf("step %d: %d items are there, %d had been flushed", steps, got, flushed)
		}
		own, err := source.Snapshot(1)
		if err != nil {
			t.Fatal(err)
		}
		defer own.Close()
		own.After(l.Loaded().Last)
		goOn(t, own, l)
		if err := l.Commit(); err != nil {
			t.Fatalf("step %d: %v", steps, err)
		}
		if !reflect.DeepEqual(dump(t, s, 1), want) {
			t.Errorf("step %d: the copies differ", steps)
		}
		wantValue(t, s, 1, "stale", "")
		await.True(t, "nothing else is left", func() bool { return rawKeys(s, 1) == 501 && s.Garbage().Generations == 0 })
		mustClose(t, s)
	}
	crash()
	for i := 0; ; i++ {
		items, err := next(snap, 4<<10)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Add(items); err != nil {
			t.Fatal(err)
		}
		if i%2 == 0 {
			if err := l.Flush(); err != nil {
				t.Fatal(err)
			}
			flushed = l.Loaded().Sum.Count
		}
		crash()
	}
	if err := l.Suspend(); err != nil {
		t.Fatal(err)
	}
	crash()
	if l, err = s.Resume(1); err != nil || l.Loaded().Sum != snap.Checkpoint().Sum {
		t.Fatalf("the suspended load is resumed with %+v, %v", l.Loaded(), err)
	}
	if err := l.Commit(); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if !reflect.DeepEqual(dump(t, s, 1), want) {
			t.Error("the copies differ")
		}
		if _, err := s.Resume(1); !errors.Is(err, ErrNotFound) {
			t.Errorf("Resume of a complete load: %v", err)
		}
		mustClose(t, s)
		s = mustOpen(t, Options{Dir: copyDir(t, opts.Dir), MemTableBytes: minMemTableBytes})
	}
	if steps < 8 {
		t.Errorf("only %d steps", steps)
	}
}

// goOn adds the rest of the snapshot.
func goOn(t testing.TB, snap *Snapshot, l *Loader) {
	t.Helper()
	for {
		items, err := next(snap, 10_000)
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Add(items); err != nil {
			t.Fatal(err)
		}
	}
}

// The engine flushes a load every second.
func TestALoadNeedsOneFileForLargeValues(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir()})
	l, err := s.Load(1, Origin{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Abort()
	for i := range 5 {
		items := []Item{{Key: fmt.Append(nil, i), Value: Value{Data: make([]byte, layout.LargeValue), Epoch: 1, LSN: 1}}}
		if err := errors.Join(l.Add(items), l.Flush()); err != nil {
			t.Fatal(err)
		}
	}
	files, err := os.ReadDir(filepath.Join(s.opts.Dir, "values"))
	if err != nil || len(files) != 1 {
		t.Errorf("there are %d files, %v, want 1", len(files), err)
	}
}

func TestOneLoadPerPartition(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir()})
	one := []Item{{Key: []byte("a"), Value: Value{Data: []byte("x"), Epoch: 1, LSN: 1}}}
	l, err := s.Load(1, Origin{Pin: "first"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Load(1, Origin{}); !errors.Is(err, ErrLoading) {
		t.Errorf("Load during another load: %v", err)
	}
	if _, err := s.Resume(1); !errors.Is(err, ErrLoading) {
		t.Errorf("Resume of an active load: %v", err)
	}
	if err := errors.Join(l.Add(one), l.Suspend(), l.Suspend()); err != nil {
		t.Fatal(err)
	}
	if err := l.Add(one); !errors.Is(err, ErrClosed) {
		t.Errorf("Add after Suspend = %v", err)
	}
	if l, err = s.Load(1, Origin{Pin: "second"}); err != nil {
		t.Fatal(err)
	}
	if err := l.Add(one); err != nil {
		t.Fatal(err)
	}
	await.True(t, "the first load is deleted", func() bool { return s.Garbage().Generations == 0 })

	// Dropping the partition also drops its load.
	if err := s.Drop(1); err != nil {
		t.Fatal(err)
	}
	if err := l.Add(one); !errors.Is(err, ErrUnwanted) {
		t.Errorf("Add to a dropped partition = %v, want ErrUnwanted", err)
	}
	if err := l.Suspend(); !errors.Is(err, ErrUnwanted) {
		t.Errorf("Suspend of a dropped partition = %v, want ErrUnwanted", err)
	}
	await.True(t, "the second load is deleted", func() bool { return rawKeys(s, 1) == 0 && s.Garbage().Generations == 0 })

	if l, err = s.Load(1, Origin{}); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(l.Add(one), l.Suspend(), s.DiscardLoad(1), s.DiscardLoad(1)); err != nil {
		t.Fatal(err)
	}
	if all := s.loads; len(all) != 0 {
		t.Errorf("the unfinished loads are %v", all)
	}
	await.True(t, "the third load is deleted", func() bool { return rawKeys(s, 1) == 0 })
}

// A copy whose digest or count does not match is never used.
func TestCopiesWithAWrongDigestAreRefused(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir()})
	mustApply(t, s, batch(1, set(1, "a", "kept")))
	l, err := s.Load(1, Origin{Base: partition.Position{Epoch: 1, LSN: 9}, Sum: Sum{Count: 1, Digest: 1}})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Add([]Item{{Key: []byte("a"), Value: Value{Data: []byte("x"), Epoch: 1, LSN: 1}}}); err != nil {
		t.Fatal(err)
	}
	if err := l.Commit(); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Commit = %v, want ErrCorrupt", err)
	}
	wantValue(t, s, 1, "a", "kept")
	if err := s.Damaged(1); err != nil {
		t.Errorf("the old data count as damaged: %v", err)
	}
	await.True(t, "the copy is deleted", func() bool { return rawKeys(s, 1) == 1 })
}

// A snapshot can continue after any key. It counts as complete only if it was
// read from the beginning to the end.
func TestSnapshotsContinueAfterAnyKey(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir()})
	fill(t, s, 1, 100)
	snap, err := s.Snapshot(1)
	if err != nil {
		t.Fatal(err)
	}
	defer snap.Close()
	first := func(after string) string {
		snap.After([]byte(after))
		items, err := next(snap, 1)
		if err != nil {
			return err.Error()
		}
		return string(items[0].Key)
	}
	for _, tc := range []struct{ after, want string }{
		{"", "key 000000"},
		{"key 000000", "key 000001"},
		{"key 000000", "key 000001"}, // the same items again
		{"key 000050", "key 000051"},
		{"key 000050x", "key 000051"},
		{"key 000099", "EOF"},
		{"", "key 000000"},
		{"key 000000", "key 000001"},
	} {
		if got := first(tc.after); got != tc.want {
			t.Errorf("after %q comes %q, want %q", tc.after, got, tc.want)
		}
	}
	if items, err := readAll(snap); err != nil || len(items) != 98 {
		t.Errorf("%d items are left, %v", len(items), err)
	}
	if snap.partial || snap.sum != snap.Checkpoint().Sum {
		t.Error("a snapshot read from the beginning to the end does not count as complete")
	}
}
