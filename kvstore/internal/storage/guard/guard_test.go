package guard

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/badger/v4/table"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// world is a database with small tables that compacts only on request, and a model of it.
type world struct {
	*Guard
	t     *testing.T
	db    *badger.DB
	model map[string]string
	// unchecked is the result of Pause after the last start.
	unchecked bool
	// beforeCheck is called when a compaction has installed its tables.
	beforeCheck func()

	// logger and stallTables apply from the next start. Badger flushes no memtable while level
	// zero has stallTables tables.
	logger      *slog.Logger
	stallTables int
	// replayed is the number of memtables that Badger has found at the last start.
	replayed int
	// readers end the long reads.
	readers []func()
}

func (w *world) Debugf(format string, args ...any) {
	if format == w.formats.compactionDone && w.beforeCheck != nil {
		w.beforeCheck()
	}
	w.Guard.Debugf(format, args...)
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, model: map[string]string{}, logger: slog.New(slog.DiscardHandler), stallTables: 15}
	w.open(t.TempDir())
	t.Cleanup(func() { must(t, w.db.Close()) })
	return w
}

func (w *world) open(dir string) {
	w.Guard = New(dir, w.logger)
	must(w.t, w.Prepare())
	w.replayed = len(memtableFiles(w.t, dir))
	db, err := badger.Open(badger.DefaultOptions(dir).WithLogger(w).WithCompression(options.None).WithBlockCacheSize(0).
		WithNumCompactors(0).WithNumLevelZeroTables(1).WithMemTableSize(1 << 20).WithValueThreshold(4 << 10).
		WithBaseTableSize(16 << 10).WithValueLogFileSize(1 << 20).WithDetectConflicts(false).WithNumLevelZeroTablesStall(w.stallTables))
	must(w.t, err)
	w.db, w.unchecked = db, w.Pause()
	w.Verified()
	w.Resume(&Owner{DB: db, Fail: func(err error) error { return err }, Borrow: w.borrow})
}

func (w *world) borrow() (*badger.Txn, func()) {
	txn := w.db.NewTransaction(false)
	return txn, txn.Discard
}

// restart also writes the memtable to a table.
func (w *world) restart() {
	must(w.t, w.db.Close())
	w.open(w.dir)
}

const keys = 600

// write sets and deletes random keys.
func (w *world) write(random *rand.Rand) {
	must(w.t, w.db.Update(func(txn *badger.Txn) (err error) {
		for range keys / 2 {
			key, value := fmt.Sprint(random.IntN(keys)), fmt.Sprintf("%300d", random.Int())
			if random.IntN(4) == 0 {
				value, err = "", errors.Join(err, txn.Delete([]byte(key)))
			} else {
				err = errors.Join(err, txn.Set([]byte(key), []byte(value)))
			}
			w.model[key] = value
		}
		return err
	}))
}

// compact writes two tables and compacts all. The given new tables cannot be created.
func (w *world) compact(random *rand.Rand, failing ...uint64) {
	for range 2 {
		w.write(random)
		w.restart()
	}
	w.write(random) // newer than the lost entries
	last := uint64(0)
	for _, t := range w.db.Tables() {
		last = max(last, t.ID)
	}
	for _, n := range failing {
		must(w.t, os.WriteFile(table.NewFilename(last+n, w.dir), nil, 0o600))
	}
	must(w.t, w.db.Flatten(1))
	for _, n := range failing {
		must(w.t, os.Remove(table.NewFilename(last+n, w.dir)))
	}
}

// wrong returns the number of keys that differ from the model.
func (w *world) wrong() (n int) {
	txn := w.db.NewTransaction(false)
	defer txn.Discard()
	for key, want := range w.model {
		var got []byte
		if item, err := txn.Get([]byte(key)); err == nil {
			got, _ = item.ValueCopy(nil)
		}
		if string(got) != want {
			n++
		}
	}
	return n
}

func TestLostTablesAreRestored(t *testing.T) {
	w, random := newWorld(t), rand.New(rand.NewPCG(1, 1))
	var all []uint64
	for n := range uint64(100) {
		all = append(all, n+1)
	}
	for _, failing := range [][]uint64{nil, {1}, {2, 3, 5}, nil, all} {
		lost, read := 0, make(chan error, 1)
		w.beforeCheck = func() {
			lost = w.wrong()
			if !w.running.Load().installed() {
				t.Error("a read would not wait for the check")
			}
			go func() { read <- w.Check(0) }()
		}
		w.compact(random, failing...)
		if err := <-read; (lost > 0) != (failing != nil) || errors.Is(err, ErrOutdated) != (lost > 0) {
			t.Errorf("tables %v: Badger has lost %d keys, and a read at that time gets %v", failing, lost, err)
		}
		must(t, w.Check(w.Era()))
		if w.restart(); w.wrong() > 0 || w.unchecked {
			t.Fatalf("tables %v: %d keys are wrong, unchecked is %v", failing, w.wrong(), w.unchecked)
		}
	}
}

func TestFailedRestoreStopsReadsAndWarnsTheNextProcess(t *testing.T) {
	w := newWorld(t)
	w.beforeCheck = func() { must(t, os.Remove(table.NewFilename(1, w.dir))) }
	w.compact(rand.New(rand.NewPCG(2, 2)), 1)
	if w.Check(w.Era()) == nil || w.Write(func() error { return nil }) == nil {
		t.Error("reads or writes go on")
	}
	if w.restart(); !w.unchecked {
		t.Error("the next process trusts the tables")
	}
	if w.restart(); w.unchecked {
		t.Error("the flag file stays after the verification")
	}
}

// Without its deletion, the value in a lower table would return.
func TestLostDeletionIsRestored(t *testing.T) {
	set := func(txn *badger.Txn) error { return txn.Set([]byte("k"), []byte("v")) }
	with, without := newWorld(t), newWorld(t)
	must(t, errors.Join(with.db.Update(set), without.db.Update(set)))
	must(t, with.db.Update(func(txn *badger.Txn) error { return txn.Delete([]byte("k")) }))
	with.restart()
	must(t, os.Link(table.NewFilename(1, with.dir), table.NewFilename(99, without.dir)))
	without.model["k"] = ""
	if n, err := restore(without.db, []badger.TableInfo{{ID: 99}}, nil, false); n != 1 || err != nil || without.wrong() > 0 {
		t.Errorf("%d keys restored, %d wrong, error %v", n, without.wrong(), err)
	}
}

func TestManifestIsRepairedAfterAnErrorOfBadger(t *testing.T) {
	w := newWorld(t)
	for range 2 { // as when Badger writes a memtable a second time
		w.write(rand.New(rand.NewPCG(3, 3)))
		w.restart()
	}
	w.Errorf(flushFailed)
	must(t, os.Remove(table.NewFilename(1, w.dir)))
	if w.restart(); !w.unchecked || w.wrong() > 0 {
		t.Errorf("%d keys are wrong, unchecked is %v", w.wrong(), w.unchecked)
	}
}

func TestTableWithoutItsEndIsNamed(t *testing.T) {
	w := newWorld(t)
	w.write(rand.New(rand.NewPCG(4, 4)))
	must(t, w.db.Close())
	for _, size := range []int64{20_000, 240, 3} {
		must(t, os.Truncate(table.NewFilename(1, w.dir), size))
		if err := w.Prepare(); err == nil || !strings.Contains(err.Error(), "000001.sst") {
			t.Errorf("with %d bytes: %v", size, err)
		}
	}
}
