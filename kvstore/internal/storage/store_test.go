package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func mustOpen(t testing.TB, opts Options) *Store {
	t.Helper()
	if opts.StoreID == "" {
		opts.StoreID = "store"
	}
	s, err := Open(opts)
	if err != nil {
		t.Fatalf("Open: %v", err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func mustClose(t testing.TB, s *Store) {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Fatalf("Close: %v", err)
	}
}

func set(lsn uint64, key, value string) Write {
	return Write{effect.Effect{Kind: effect.Set, Key: []byte(key), Value: []byte(value)}, 1, lsn}
}

func del(lsn uint64, key string) Write {
	return Write{effect.Effect{Kind: effect.Delete, Key: []byte(key)}, 1, lsn}
}

// batch returns a batch of writes to a partition. It ends at the LSN of the
// last write.
func batch(id uint32, writes ...Write) Batch {
	last := writes[len(writes)-1]
	return Batch{Partition: id, Through: partition.Position{Epoch: last.Epoch, LSN: last.LSN}, Writes: writes}
}

func mustApply(t testing.TB, s *Store, batches ...Batch) {
	t.Helper()
	if err := s.Apply(batches); err != nil {
		t.Fatalf("Apply: %v", err)
	}
}

// wantValue checks the result of Get for a key. "" stands for ErrNotFound.
func wantValue(t testing.TB, s *Store, partition uint32, key, want string) {
	t.Helper()
	v, err := s.Get(partition, []byte(key))
	switch {
	case want == "" && !errors.Is(err, ErrNotFound):
		t.Errorf("Get(%d, %q) = %.40q, %v, want ErrNotFound", partition, key, v.Data, err)
	case want != "" && (err != nil || string(v.Data) != want):
		t.Errorf("Get(%d, %q) = %.40q, %v, want %.40q", partition, key, v.Data, err, want)
	}
}

func TestHeadReadsNoLargeValue(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir()})
	for i, size := range []int{0, layout.LargeValue - 1, layout.LargeValue, 100_000} {
		w := set(uint64(i+1), "key", strings.Repeat("v", size))
		w.Effect.Expires = 7
		mustApply(t, s, batch(0, w))
		v, got, err := s.Describe(0, []byte("key"))
		if err != nil || got != size || v.LSN != w.LSN || v.Expires != 7 || (v.Data == nil) != (size >= layout.LargeValue) || v.Data != nil && !bytes.Equal(v.Data, w.Effect.Value) {
			t.Errorf("a value of %d bytes: %+v, %d, %v", size, v, got, err)
		}
	}
	if _, _, err := s.Describe(0, []byte("absent")); !errors.Is(err, ErrNotFound) {
		t.Errorf("an absent key: %v", err)
	}
}

// dump returns all items of a new snapshot.
func dump(t testing.TB, s *Store, partition uint32) []Item {
	t.Helper()
	snap, err := s.Snapshot(partition)
	if err != nil {
		t.Fatalf("Snapshot: %v", err)
	}
	defer snap.Close()
	items, err := readAll(snap)
	if err != nil {
		t.Fatalf("Next: %v", err)
	}
	return items
}

func readAll(snap *Snapshot) ([]Item, error) {
	var all []Item
	for {
		items, err := next(snap, 1000)
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, err
		}
		all = append(all, items...)
	}
}

// next returns the items of the next chunk.
func next(snap *Snapshot, maxBytes int) ([]Item, error) {
	chunk, err := snap.Next(nil, maxBytes)
	if err != nil {
		return nil, err
	}
	return DecodeChunk(chunk)
}

// copyDir copies the files of a store as a crash at this moment would leave
// them: all synced data, and perhaps more.
func copyDir(t testing.TB, dir string) string {
	t.Helper()
	to := t.TempDir()
	if err := os.CopyFS(filepath.Join(to, "copy"), os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(to, "copy")
}

func TestAppliedDataSurviveAReopen(t *testing.T) {
	opts := Options{Dir: t.TempDir()}
	s := mustOpen(t, opts)
	mustApply(t, s,
		batch(1, set(1, "a", "1"), set(2, "b", "2"), set(3, "a", "3"), del(4, "b"), set(4, "c", "4")),
		batch(2, set(7, "a", "other partition")),
		Batch{Partition: 3, Through: partition.Position{Epoch: 2, LSN: 9}})
	mustApply(t, s, Batch{Partition: 2, Through: partition.Position{Epoch: 3, LSN: 8}})
	for range 2 {
		wantValue(t, s, 1, "a", "3")
		wantValue(t, s, 1, "b", "")
		wantValue(t, s, 1, "c", "4")
		wantValue(t, s, 2, "a", "other partition")
		wantValue(t, s, 4, "a", "")
		if v, err := s.Get(1, []byte("a")); err != nil || v.Epoch != 1 || v.LSN != 3 {
			t.Errorf("the version of a is %d.%d, %v, want 1.3", v.Epoch, v.LSN, err)
		}
		var positions []string
		for p := range uint32(5) {
			if c, ok := s.Checkpoint(p); ok {
				positions = append(positions, fmt.Sprintf("%d:%v/%d", p, c.Position, c.Sum.Count))
			}
		}
		if got := fmt.Sprint(positions); got != "[1:{1 4}/2 2:{3 8}/1 3:{2 9}/0]" {
			t.Errorf("checkpoints are %s", got)
		}
		if n := len(s.Checkpoints()); n != 3 {
			t.Errorf("there are %d checkpoints, want 3", n)
		}
		mustClose(t, s)
		s = mustOpen(t, opts)
	}
}

func TestLargestValuesAndKeys(t *testing.T) {
	opts := Options{Dir: t.TempDir()}
	s := mustOpen(t, opts)
	key := string(bytes.Repeat([]byte{0xff}, 4<<10))
	large := string(bytes.Repeat([]byte("large"), 1<<18))[:1<<20-1]
	edge := large[:layout.LargeValue-1]
	mustApply(t, s, batch(1, set(1, key, large), set(2, "edge", edge), set(3, "beyond", large[:len(edge)+1]), set(4, "shrinks", large), set(5, "goes", large)))
	mustApply(t, s, batch(1, set(6, "shrinks", "small"), del(7, "goes")))
	for range 2 {
		wantValue(t, s, 1, key, large)
		wantValue(t, s, 1, "edge", edge)
		wantValue(t, s, 1, "beyond", large[:len(edge)+1])
		wantValue(t, s, 1, "shrinks", "small")
		wantValue(t, s, 1, "goes", "")
		if n := len(dump(t, s, 1)); n != 4 {
			t.Errorf("the snapshot has %d items, want 4", n)
		}
		mustClose(t, s)
		s = mustOpen(t, opts)
	}
	mustClose(t, s)
	logs, err := filepath.Glob(filepath.Join(opts.Dir, "*.vlog"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range logs {
		if stat, err := os.Stat(name); err != nil || stat.Size() > 1<<10 {
			t.Errorf("%s has %d bytes, %v: want no value in Badger's own value log", name, stat.Size(), err)
		}
	}
}

func TestTransactionsHoldWholeEntries(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir()})
	var writes []Write
	value := string(make([]byte, 100<<10))
	for lsn := range uint64(40) {
		for i := range 5 {
			writes = append(writes, set(lsn+1, fmt.Sprintf("key %d.%d", lsn, i), value))
		}
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			default:
			}
			snap, err := s.Snapshot(1)
			if errors.Is(err, ErrNotFound) {
				continue
			}
			if err != nil {
				t.Error(err)
				return
			}
			items, err := readAll(snap)
			if c := snap.Checkpoint(); err != nil || uint64(len(items)) != 5*c.LSN {
				t.Errorf("a snapshot at %d has %d items, %v: want 5 of each entry", c.LSN, len(items), err)
			}
			snap.Close()
		}
	}()
	mustApply(t, s, batch(1, writes...))
	close(stop)
	<-stopped
	if got := len(dump(t, s, 1)); got != 200 {
		t.Errorf("%d items were applied, want 200", got)
	}
}

func TestGetsDuringApplies(t *testing.T) {
	need.Time(t)
	s := mustOpen(t, Options{Dir: t.TempDir()})
	mustApply(t, s, batch(1, set(1, "counter", "1")))
	var readers sync.WaitGroup
	stop := make(chan struct{})
	for range 4 {
		readers.Go(func() {
			for last := uint64(0); ; {
				select {
				case <-stop:
					return
				default:
				}
				v, err := s.Get(1, []byte("counter"))
				if err != nil || v.LSN < last {
					t.Errorf("Get = %d after %d, %v", v.LSN, last, err)
					return
				}
				last = v.LSN
				runtime.Gosched()
			}
		})
	}
	for lsn := uint64(2); lsn <= 200; lsn++ {
		mustApply(t, s, batch(1, set(lsn, "counter", fmt.Sprint(lsn))))
		wantValue(t, s, 1, "counter", fmt.Sprint(lsn))
	}
	close(stop)
	readers.Wait()
}

func TestOpenRefuses(t *testing.T) {
	dir := t.TempDir()
	mustClose(t, mustOpen(t, Options{Dir: dir, StoreID: "one"}))
	for name, test := range map[string]struct {
		opts Options
		want error
	}{
		"another store":   {Options{Dir: dir, StoreID: "two"}, ErrOtherStore},
		"no directory":    {Options{StoreID: "one"}, nil},
		"no identity":     {Options{Dir: dir}, nil},
		"small memtables": {Options{Dir: dir, StoreID: "one", MemTableBytes: 1 << 20}, nil},
		"negative delay":  {Options{Dir: dir, StoreID: "one", ReclaimDelay: -1}, nil},
		"negative rate":   {Options{Dir: dir, StoreID: "one", CollectPerSecond: -1}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := Open(test.opts)
			if err == nil {
				_ = s.Close()
				t.Fatal("Open accepted it")
			}
			if test.want != nil && !errors.Is(err, test.want) {
				t.Errorf("Open = %v, want %v", err, test.want)
			}
		})
	}
	mustOpen(t, Options{Dir: dir, StoreID: "one"})
}

func TestPartitionOutOfRange(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir()})
	if err := s.Apply([]Batch{batch(1<<24, set(1, "a", "b"))}); err == nil {
		t.Error("Apply took partition 2^24")
	}
	if _, err := s.Load(1<<24, Origin{}); err == nil {
		t.Error("Load took partition 2^24")
	}
}

func TestNoSpace(t *testing.T) {
	dir := t.TempDir()
	if !testdisk.KnowsFreeSpace() {
		t.Skip("the free space is unknown")
	}
	s := mustOpen(t, Options{Dir: dir, ReserveBytes: 1 << 62})
	if err := s.Apply([]Batch{batch(1, set(1, "a", "b"))}); !errors.Is(err, ErrNoSpace) || errors.Is(err, ErrFailed) {
		t.Errorf("Apply = %v, want ErrNoSpace", err)
	}
	l, err := s.Load(1, Origin{})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Add([]Item{{Key: []byte("k"), Value: Value{}}}); !errors.Is(err, ErrNoSpace) {
		t.Errorf("Add = %v, want ErrNoSpace", err)
	}
	l.Abort()
	mustClose(t, s)
	s = mustOpen(t, Options{Dir: dir})
	mustApply(t, s, batch(1, set(1, "a", "b")))
}

// Badger writes to its directory through memory-mapped files while it opens. On
// a full disk, this would kill the process.
func TestOpenNeedsSpace(t *testing.T) {
	dir := t.TempDir()
	var free uint64
	opts := Options{Dir: dir, StoreID: "disk", Free: func(string) (uint64, error) { return free, nil }}
	if _, err := Open(opts); !errors.Is(err, ErrNoSpace) || !strings.Contains(err.Error(), dir) {
		t.Fatalf("Open of a new store on a full disk = %v, want ErrNoSpace and the directory", err)
	}
	free = 1 << 30
	s := mustOpen(t, opts)
	fillTables(t, s, 1, 8)
	mustApply(t, s, batch(2, set(1, "a", "1")))
	mustClose(t, s)
	free = 8 << 20
	if _, err := Open(opts); !errors.Is(err, ErrNoSpace) {
		t.Fatalf("Open of 8 MiB of data with 8 MiB free = %v, want ErrNoSpace", err)
	}
	free = 64 << 20 // less than the reserve
	s = mustOpen(t, opts)
	if _, err := s.Get(2, []byte("a")); err != nil {
		t.Errorf("a read below the reserve: %v", err)
	}
}

// Badger writes its memtables to tables when it closes. On a full disk, the
// memtables stay as they are until the next Open.
func TestCloseOnAFullDisk(t *testing.T) {
	var full atomic.Bool
	opts := Options{Dir: t.TempDir(), StoreID: "disk", Free: func(string) (uint64, error) {
		if full.Load() {
			return 4 << 10, nil
		}
		return 1 << 30, nil
	}}
	s := mustOpen(t, opts)
	mustApply(t, s, batch(1, set(1, "a", "b")))
	full.Store(true)
	if err := s.Close(); !errors.Is(err, ErrNoSpace) {
		t.Errorf("Close = %v, want ErrNoSpace", err)
	}
	if s.db.IsClosed() {
		t.Error("Badger was closed")
	}
	if err := s.db.Close(); err != nil { // as at the end of the process
		t.Fatal(err)
	}
}

// If a process is killed while Badger creates or deletes a memtable, an empty
// file is left. Badger itself cannot open such a directory.
func TestOpenAfterKillDuringMemtableChange(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, Options{Dir: dir})
	mustApply(t, s, batch(1, set(1, "a", "b")))
	mustClose(t, s)
	if err := os.WriteFile(filepath.Join(dir, "00099.mem"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s = mustOpen(t, Options{Dir: dir})
	if _, err := s.Get(1, []byte("a")); err != nil {
		t.Error(err)
	}
}

func TestCommitErrorIsFailStop(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir()})
	mustApply(t, s, batch(1, set(1, "a", "durable")))
	if err := s.db.Close(); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := s.Apply([]Batch{{Partition: 1, Through: partition.Position{Epoch: 1, LSN: 2}}}); !errors.Is(err, ErrFailed) {
			t.Fatalf("Apply = %v, want ErrFailed", err)
		}
	}
	if err := s.Drop(1); !errors.Is(err, ErrFailed) {
		t.Errorf("Drop = %v, want ErrFailed", err)
	}
	if c, _ := s.Checkpoint(1); c.LSN != 1 {
		t.Errorf("the checkpoint is at %d, want 1", c.LSN)
	}
	if err := s.Close(); !errors.Is(err, ErrFailed) {
		t.Errorf("Close = %v, want ErrFailed", err)
	}
}

func TestClosedStore(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir()})
	mustClose(t, s)
	if _, err := s.Get(1, []byte("a")); !errors.Is(err, ErrClosed) {
		t.Errorf("Get = %v, want ErrClosed", err)
	}
	if err := s.Apply(nil); !errors.Is(err, ErrClosed) {
		t.Errorf("Apply = %v, want ErrClosed", err)
	}
	if _, err := s.Snapshot(1); !errors.Is(err, ErrClosed) {
		t.Errorf("Snapshot = %v, want ErrClosed", err)
	}
	if err := s.Drop(1); !errors.Is(err, ErrClosed) {
		t.Errorf("Drop = %v, want ErrClosed", err)
	}
	if err := s.Close(); !errors.Is(err, ErrClosed) {
		t.Errorf("second Close = %v, want ErrClosed", err)
	}
}
