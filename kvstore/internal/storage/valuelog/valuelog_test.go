package valuelog

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

func mustOpen(t testing.TB, opts Options) *Log {
	t.Helper()
	l, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

type Record struct {
	Key, Value []byte
	At         Location
}

// numbers returns the numbers of all files in order.
func (l *Log) numbers() []uint32 {
	var all []uint32
	for n := range l.files {
		all = append(all, n)
	}
	slices.Sort(all)
	return all
}

// Records of any size, with a flush after any of them, can be read one by one and in
// order, also after the log was opened again and the records were counted.
func TestRecordsOfAnySize(t *testing.T) {
	root, runs := testdisk.TempDir(t), 0
	rapid.Check(t, func(t *rapid.T) {
		runs++
		opts := Options{Dir: filepath.Join(root, fmt.Sprint(runs)), FileBytes: 8 << 10}
		l, err := Open(opts)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = l.Close() }()
		w := l.NewWriter()
		var want []Record
		for i := range rapid.IntRange(1, 40).Draw(t, "records") {
			r := Record{Key: fmt.Append(nil, i), Value: bytes.Repeat([]byte{byte(i)}, rapid.IntRange(MinValue, 2*longRecord).Draw(t, "size"))}
			if r.At, err = w.Add(r.Key, r.Value); err != nil {
				t.Fatal(err)
			}
			want = append(want, r)
			if rapid.Bool().Draw(t, "flush") {
				if err := w.Flush(); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			for _, r := range want {
				if got, err := l.Read(r.Key, r.At); err != nil || !bytes.Equal(got, r.Value) {
					t.Fatalf("record %s at %+v is %v, %v", r.Key, r.At, got, err)
				}
			}
			var got []Record
			for _, n := range l.numbers() {
				if err := l.Records(n, func(key []byte, at Location) error {
					value, err := l.Read(key, at)
					got = append(got, Record{bytes.Clone(key), value, at})
					return err
				}); err != nil {
					t.Fatal(err)
				}
			}
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("the files contain %v, want %v", got, want)
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
			if l, err = Open(opts); err != nil {
				t.Fatal(err)
			}
			for _, r := range want {
				l.Use(r.At.RefFrom(r.Key))
			}
		}
	})
}

// Records skips short values that are not in use, in whatever order that was reported.
func TestUnusedRecordsAreSkipped(t *testing.T) {
	opts := Options{Dir: t.TempDir()}
	l := mustOpen(t, opts)
	w := l.NewWriter()
	var all []Location
	for range 200 {
		at, err := w.Add([]byte("k"), make([]byte, MinValue))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, at)
	}
	if err := errors.Join(w.Close(), l.Close()); err != nil {
		t.Fatal(err)
	}
	l = mustOpen(t, opts)
	var want []Location
	for i, at := range all {
		switch i % 3 {
		case 0:
			l.Use(at.RefFrom([]byte("k")))
			want = append(want, at)
		case 1: // replaced while the values are being counted
			l.Unuse(at.RefFrom([]byte("k")))
			l.Use(at.RefFrom([]byte("k")))
		}
	}
	var got []Location
	if err := l.Records(1, func(_ []byte, at Location) error { got = append(got, at); return nil }); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(got, want) {
		t.Errorf("Records returns %v, want %v", got, want)
	}
}

func TestDamagedRecords(t *testing.T) {
	opts := Options{Dir: t.TempDir()}
	l := mustOpen(t, opts)
	w := l.NewWriter()
	var at [3]Location
	for i := range at {
		var err error
		if at[i], err = w.Add([]byte("key"), make([]byte, 5000)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(w.Close(), l.Close()); err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(opts.Dir, "00000001"+suffix)
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	b[at[1].Offset+recordHeader] ^= 1 // the key of the second record
	b = b[:at[2].Offset+100]          // a crash during the write of the third
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
	l = mustOpen(t, opts)
	for _, used := range at {
		l.Use(used.RefFrom([]byte("key")))
	}
	if _, err := l.Read([]byte("key"), at[0]); err != nil {
		t.Error(err)
	}
	for _, damaged := range at[1:] {
		if _, err := l.Read([]byte("key"), damaged); !errors.Is(err, ErrCorrupt) {
			t.Errorf("Read = %v, want ErrCorrupt", err)
		}
	}
	if _, err := l.Read([]byte("other"), at[0]); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Read with another key = %v, want ErrCorrupt", err)
	}
	if err := l.Records(1, func([]byte, Location) error { return nil }); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Records = %v, want ErrCorrupt", err)
	}
}

func TestUnusedAndSparseFiles(t *testing.T) {
	l := mustOpen(t, Options{Dir: t.TempDir(), FileBytes: 10 << 10})
	l.Counted()
	w := l.NewWriter()
	var all []Location
	for range 12 { // three files with three values, and one that is not complete
		at, err := w.Add([]byte("key"), make([]byte, 3000))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, at)
	}
	release := func(i int) { l.Unuse(all[i].RefFrom([]byte("key"))) }
	if _, ok := l.Sparse(Ample, 1<<30); ok || len(l.Unused()) > 0 {
		t.Error("a file counts as sparse or unused while all values are used")
	}
	release(0)
	release(1)
	if n, ok := l.Sparse(Ample, 1<<30); ok {
		t.Errorf("file %d is sparse, although most values are used", n)
	}
	if n, ok := l.Sparse(Scarce, 1<<30); !ok || n != 1 {
		t.Errorf("file %d, %t is sparse while space is scarce, want 1", n, ok)
	}
	for _, i := range []int{3, 4, 5, 6, 7, 8, 9, 10, 11} {
		release(i)
	}
	if n, ok := l.Sparse(Ample, 1<<30); !ok || n != 1 {
		t.Errorf("file %d, %t is sparse, want 1", n, ok)
	}
	got := l.Unused()
	if slices.Sort(got); !slices.Equal(got, []uint32{2, 3}) {
		t.Errorf("the files %v are unused, want 2 and 3", got)
	}
	l.Kept(1)
	if n, ok := l.Sparse(Ample, 1<<30); ok {
		t.Errorf("file %d is sparse, although its values cannot be moved", n)
	}
	if err := l.Remove(2); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Read([]byte("key"), all[3]); !errors.Is(err, ErrRemoved) {
		t.Errorf("Read from a removed file = %v, want ErrRemoved", err)
	}
}
