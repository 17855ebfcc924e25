package storage

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

var rounds = flag.Int("rounds", 1, "how often the benchmarks of the value log run each contender")

// BenchmarkValueLog compares the store with three configurations of bare Badger, in turns.
// Each writes all keys, overwrites random keys four times as often, and reads all keys twice.
//
//	go test ./kvstore/internal/storage -run '^$' -bench ValueLog -benchtime 1x -rounds 3
func BenchmarkValueLog(b *testing.B) {
	for round := range *rounds {
		for _, load := range []workload{{256, 400_000, 2000}, {4 << 10, 51_200, 256}, {64 << 10, 3200, 16}} {
			run := func(name string, open func(b *testing.B, dir string) contender) {
				b.Run(fmt.Sprintf("round=%d/values=%d/in=%s", round, load.size, name), func(b *testing.B) {
					debug.FreeOSMemory()
					dir := b.TempDir()
					load.run(b, open(b, dir), dir)
				})
			}
			run("store", func(b *testing.B, dir string) contender {
				opts := benchOptions(dir)
				opts.LargeValue = valuelog.MinValue
				return ownLog{mustOpen(b, opts)}
			})
			run("vlog", func(b *testing.B, dir string) contender { return openBare(b, dir, valuelog.MinValue, false) })
			run("vlog-compacted", func(b *testing.B, dir string) contender { return openBare(b, dir, valuelog.MinValue, true) })
			run("tables", func(b *testing.B, dir string) contender { return openBare(b, dir, inlineLimit, false) })
		}
	}
}

// BenchmarkThreshold compares the two places of a value in the store, in turns, with the load of
// BenchmarkValueLog and at most 100 MB of values. It sets the garbage collector as kvnode does.
//
//	go test ./kvstore/internal/storage -run '^$' -bench Threshold -benchtime 1x -rounds 3
func BenchmarkThreshold(b *testing.B) {
	defer debug.SetGCPercent(debug.SetGCPercent(35))
	for round := range *rounds {
		for _, size := range []int{64, 128, 256, 1024} {
			load := workload{size: size, keys: min(400_000, 102_400_000/size), batch: 1000}
			run := func(name string, threshold int) {
				b.Run(fmt.Sprintf("round=%d/values=%d/in=%s", round, size, name), func(b *testing.B) {
					debug.FreeOSMemory()
					dir := b.TempDir()
					opts := benchOptions(dir)
					opts.LargeValue = layout.Threshold(threshold)
					load.run(b, ownLog{mustOpen(b, opts)}, dir)
				})
			}
			run("log", size)
			run("tables", size+1)
		}
	}
}

// benchOptions are those of a node with a memory budget of 1 GiB.
func benchOptions(dir string) Options {
	return Options{Dir: dir, ScrubBytesPerSecond: -1, RecentBytes: 100 << 20, PageCacheBytes: 512 << 20}
}

// contender is one way to store values.
type contender interface {
	// write makes a batch durable.
	write(batch []Write) error
	// endPass is called whenever there were as many writes as there are keys.
	endPass() error
	// settle returns when the garbage collection has nothing more to do. No writes follow.
	settle() error
	// read returns a verified copy of a value.
	read(key []byte) ([]byte, error)
}

type ownLog struct{ store *Store }

func (o ownLog) write(writes []Write) error { return o.store.Apply([]Batch{batch(1, writes...)}) }
func (ownLog) endPass() error               { return nil }

func (o ownLog) settle() error {
	for poll := time.Tick(10 * time.Millisecond); ; <-poll {
		if _, sparse := o.store.values.Sparse(valuelog.Ample, 1<<30); !sparse && o.store.values.UnusedBytes() == 0 {
			return nil
		}
	}
}

func (o ownLog) read(key []byte) ([]byte, error) {
	v, err := o.store.Get(1, key)
	return v.Data, err
}

// bareBadger has the store's options, but keeps no digest, versions or checkpoints.
type bareBadger struct {
	db *badger.DB
	// compact forces a compaction after each pass. Only compactions tell Badger which values
	// are unused, and the small pointers to large values rarely cause one.
	compact bool
	// mu keeps the garbage collection from writing during a forced compaction.
	mu   sync.Mutex
	view *badger.Txn // shared by the reads, as in the store
}

func openBare(b *testing.B, dir string, threshold int64, compact bool) *bareBadger {
	b.Helper()
	opts := badgerOptions(Options{Dir: dir, MemTableBytes: defaultMemTableBytes})
	db, err := badger.Open(opts.WithValueThreshold(threshold).WithValueLogFileSize(32 << 20))
	must(b, err)
	bare := &bareBadger{db: db, compact: compact}
	b.Cleanup(func() { must(b, db.Close()) })
	b.Cleanup(every(100*time.Millisecond, func() {
		if err := bare.collect(); err != nil {
			b.Error(err)
		}
	}))
	return bare
}

// collect rewrites the files of the value log that are 70 % unused. With the 50 % that Badger
// recommends, it would work harder than the store, which accepts twice the size of the values.
func (d *bareBadger) collect() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for {
		if err := d.db.RunValueLogGC(0.7); errors.Is(err, badger.ErrNoRewrite) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

func (d *bareBadger) write(writes []Write) error {
	return d.db.Update(func(txn *badger.Txn) (err error) {
		for _, w := range writes {
			err = errors.Join(err, txn.Set(w.Effect.Key, w.Effect.Value))
		}
		return err
	})
}

// endPass drops a key, which makes Badger write out its memtable and compact level zero.
func (d *bareBadger) endPass() error {
	if !d.compact {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return errors.Join(d.write([]Write{set(0, "drop", "")}), d.db.DropPrefix([]byte("drop")))
}

func (d *bareBadger) settle() error {
	err := d.collect()
	d.view = d.db.NewTransaction(false)
	return err
}

func (d *bareBadger) read(key []byte) ([]byte, error) {
	item, err := d.view.Get(key)
	if err != nil {
		return nil, err
	}
	return item.ValueCopy(nil)
}

// workload has the size of a value, the number of keys, and the writes in one batch.
type workload struct{ size, keys, batch int }

func (l workload) run(b *testing.B, c contender, dir string) {
	const passes, mib = 5, 1 << 20
	var heap, mapped, disk float64 // the peaks, in bytes
	stop := every(100*time.Millisecond, func() {
		heap, mapped = max(heap, procValue(b, "status", "RssAnon:")*1024), max(mapped, procValue(b, "status", "RssFile:")*1024)
		disk = max(disk, diskBytes(dir))
	})
	defer stop()
	key := func(i int) []byte { return fmt.Appendf(nil, "key %09d", i) }
	source := rand.NewChaCha8([32]byte{})
	random, values := rand.New(source), make([]byte, l.batch*l.size)
	_, _ = source.Read(values) // it never fails
	order, latest := random.Perm(l.keys), make([]uint64, l.keys)

	began, cpu, written := time.Now(), cpuSeconds(b), procValue(b, "io", "write_bytes:")
	var writes []Write
	for n := range passes * l.keys {
		i, lsn := random.IntN(l.keys), uint64(n+1)
		if n < l.keys {
			i = order[n]
		}
		value := values[len(writes)*l.size:][:l.size]
		binary.LittleEndian.PutUint64(value, lsn)
		latest[i] = lsn
		if writes = append(writes, Write{effect.Effect{Kind: effect.Set, Key: key(i), Value: value}, 1, lsn}); len(writes) == l.batch {
			must(b, c.write(writes))
			writes = writes[:0]
		}
		if (n+1)%l.keys == 0 {
			must(b, c.endPass())
		}
	}
	b.ReportMetric(float64(passes*l.keys)/time.Since(began).Seconds(), "writes/s")
	must(b, c.settle())
	live := float64(l.keys * l.size)
	b.ReportMetric(cpuSeconds(b)-cpu, "write-cpu-s")
	b.ReportMetric((procValue(b, "io", "write_bytes:")-written)/(passes*live), "written/value")
	b.ReportMetric(diskBytes(dir)/live, "disk/live")

	for _, name := range []string{"first", "second"} {
		began, cpu = time.Now(), cpuSeconds(b)
		for _, i := range random.Perm(l.keys) {
			if value, err := c.read(key(i)); err != nil || len(value) != l.size || binary.LittleEndian.Uint64(value) != latest[i] {
				b.Fatalf("key %d does not have its last value: %v", i, err)
			}
		}
		b.ReportMetric(float64(l.keys)/time.Since(began).Seconds(), name+"-reads/s")
		b.ReportMetric((cpuSeconds(b)-cpu)*1e6/float64(l.keys), name+"-cpu-µs/read")
	}
	stop()
	b.ReportMetric(disk/live, "peak-disk/live")
	b.ReportMetric(heap/mib, "peak-heap-MiB")
	b.ReportMetric(mapped/mib, "peak-mapped-MiB")
	b.ReportMetric(0, "ns/op")
}

// every calls f regularly until stop is called.
func every(interval time.Duration, f func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		for tick := time.Tick(interval); ; f() {
			select {
			case <-ctx.Done():
				return
			case <-tick:
			}
		}
	})
	return func() { cancel(); wg.Wait() }
}

func cpuSeconds(b *testing.B) float64 {
	var u syscall.Rusage
	must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
}

// procValue returns the number after a label in a file of /proc/self.
func procValue(b *testing.B, file, label string) (value float64) {
	text, err := os.ReadFile("/proc/self/" + file)
	_, rest, _ := strings.Cut(string(text), label)
	if _, scanErr := fmt.Sscan(rest, &value); scanErr != nil {
		b.Errorf("%s in /proc/self/%s: %v", label, file, errors.Join(err, scanErr))
	}
	return value
}

// diskBytes counts allocated blocks, because Badger's files are sparse. It skips files that
// are deleted meanwhile.
func diskBytes(dir string) (size float64) {
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		if stat := new(syscall.Stat_t); syscall.Stat(path, stat) == nil {
			size += float64(stat.Blocks * 512)
		}
		return nil
	})
	return size
}
