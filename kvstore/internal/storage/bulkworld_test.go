package storage

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// watchedFS counts the reads and writes of the value log, and lets a test fail its changes.
type watchedFS struct {
	durablefs.FS
	reads, written atomic.Int64
	// beforeChange, if set, is called before each write, sync and removal. Its error fails that.
	beforeChange atomic.Pointer[func() error]
}

func (fs *watchedFS) change() error {
	if before := fs.beforeChange.Load(); before != nil {
		return (*before)()
	}
	return nil
}

func (fs *watchedFS) Open(name string, create bool) (durablefs.File, error) {
	f, err := fs.FS.Open(name, create)
	return watchedFile{f, fs}, err
}

func (fs *watchedFS) Remove(name string) error {
	if err := fs.change(); err != nil {
		return err
	}
	return fs.FS.Remove(name)
}

type watchedFile struct {
	durablefs.File
	fs *watchedFS
}

func (f watchedFile) ReadAt(p []byte, off int64) (int, error) {
	f.fs.reads.Add(1)
	return f.File.ReadAt(p, off)
}

func (f watchedFile) ReadAround(p []byte, off int64) (int, error) { return f.ReadAt(p, off) }

func (f watchedFile) WriteAt(p []byte, off int64) (int, error) {
	if err := f.fs.change(); err != nil {
		return 0, err
	}
	f.fs.written.Add(int64(len(p)))
	return f.File.WriteAt(p, off)
}

func (f watchedFile) WriteDirect(p []byte, off int64) error {
	_, err := f.WriteAt(p, off)
	return err
}

func (f watchedFile) Sync() error {
	if err := f.fs.change(); err != nil {
		return err
	}
	return f.File.Sync()
}

// bulkWorld is a store with random keys in several partitions, and a model of them. It runs on
// virtual time.
type bulkWorld struct {
	*Store
	t       *testing.T
	options Options
	disk    *testdisk.Disk
	fs      *watchedFS
	random  *rand.Rand
	lsn     uint64
	model   map[uint32]map[string]string
}

func newBulkWorld(t *testing.T, partitions uint32, o Options) *bulkWorld {
	o.Dir = testdisk.TempDir(t)
	o.CountBelow = []byte{0xff}
	o.MemTableBytes = minMemTableBytes
	o.ScrubBytesPerSecond = -1
	w := &bulkWorld{t: t, options: o, disk: testdisk.New(testdisk.TempDir(t)), random: rand.New(rand.NewPCG(1, 2))}
	w.model = map[uint32]map[string]string{}
	for p := range partitions {
		w.model[p] = map[string]string{}
	}
	w.open()
	return w
}

func (w *bulkWorld) open() {
	w.fs = &watchedFS{FS: w.disk.Mount()}
	o := w.options
	o.ValueFS = w.fs
	if o.Free == nil {
		o.Free = w.fs.Free
	}
	w.Store = mustOpen(w.t, o)
}

// powerCycle restarts the store without what the value log has not synced.
func (w *bulkWorld) powerCycle() {
	must(w.t, w.disk.PowerOff())
	_ = w.Close() // it may have failed
	w.open()
}

// writeRuns stores runs of values in each partition. The keys are drawn from keySpace many.
func (w *bulkWorld) writeRuns(runs, runKeys, valueBytes, keySpace int) {
	for range runs {
		w.lsn++
		var batches []Batch
		for _, p := range slices.Sorted(maps.Keys(w.model)) {
			var writes []Write
			for range runKeys {
				key := fmt.Sprintf("\x00%09d", w.random.IntN(keySpace))
				value := fmt.Sprint(key, w.lsn, strings.Repeat("v", valueBytes))
				w.model[p][key] = value
				writes = append(writes, set(w.lsn, key, value))
			}
			slices.SortFunc(writes, func(a, b Write) int { return bytes.Compare(a.Effect.Key, b.Effect.Key) })
			batches = append(batches, batch(p, writes...))
		}
		mustApply(w.t, w.Store, batches...)
	}
}

// manyKeys is a key space in which hardly any key is drawn twice.
const manyKeys = 1e9

func (w *bulkWorld) drop(partition uint32) {
	must(w.t, w.Drop(partition))
	delete(w.model, partition)
}

// settle gives the background work the time that the manual promises.
func (*bulkWorld) settle() { <-time.After(2 * time.Minute) }

func (w *bulkWorld) valueFileBytes() int64 {
	size, _ := w.values.Sizes()
	return size
}

func (w *bulkWorld) wantItems(partition uint32, items []Item) {
	w.t.Helper()
	if len(items) != len(w.model[partition]) {
		w.t.Fatalf("partition %d has %d items, want %d", partition, len(items), len(w.model[partition]))
	}
	for _, item := range items {
		if string(item.Data) != w.model[partition][string(item.Key)] {
			w.t.Fatalf("key %q of partition %d has the value %.30q", item.Key, partition, item.Data)
		}
	}
}

// wantIntact compares all partitions with the model.
func (w *bulkWorld) wantIntact() {
	w.t.Helper()
	for p := range w.model {
		w.wantItems(p, dump(w.t, w.Store, p))
	}
	wantDamaged(w.t, w.Store)
}

// wantReclaimed checks that nine tenths of the dropped bytes are free, and that nothing is pending.
func (w *bulkWorld) wantReclaimed(before, dropped int64) {
	w.t.Helper()
	if freed := before - w.valueFileBytes(); freed < dropped*9/10 {
		w.t.Fatalf("%d of %d dropped bytes are free", freed, dropped)
	}
	if g := w.Garbage(); g.Generations != 0 || g.Bytes != 0 {
		w.t.Fatalf("the cleanup has not ended: %+v", g)
	}
	w.wantIntact()
}
