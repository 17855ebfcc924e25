package guard

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// startLongRead keeps the file of the present memtable until the next crash.
func (w *world) startLongRead() {
	txn := w.db.NewTransaction(false)
	it := txn.NewIterator(badger.IteratorOptions{})
	w.readers = append(w.readers, func() {
		it.Close()
		txn.Discard()
	})
}

// flush writes until the present memtable is in a table. The next one has a write too.
func (w *world) flush(random *rand.Rand) {
	tables, files := len(w.db.Tables()), memtableFiles(w.t, w.dir)
	for last := files[len(files)-1]; files[len(files)-1] == last; files = memtableFiles(w.t, w.dir) {
		w.write(random)
	}
	await.True(w.t, "the memtable is in a table", func() bool { return len(w.db.Tables()) > tables })
}

func memtableFiles(t *testing.T, dir string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.mem"))
	must(t, err)
	return files
}

// crash closes the database, and returns a directory with the files that a kill would have left.
// The readers must have kept all memtables, so that no file disappears during the copy.
func (w *world) crash() string {
	dir := w.t.TempDir()
	must(w.t, os.CopyFS(dir, os.DirFS(w.dir)))
	for _, end := range w.readers {
		end()
	}
	w.readers = nil
	must(w.t, w.db.Close())
	return dir
}

// crashDuringLongReads leaves two stale memtables, their tables, and a memtable that is in no table.
func (w *world) crashDuringLongReads() string {
	random := rand.New(rand.NewPCG(5, 5))
	for range 2 {
		w.startLongRead()
		w.flush(random)
	}
	return w.crash()
}

func TestOnlyMemtablesInListedTablesAreSetAside(t *testing.T) {
	for name, tc := range map[string]struct {
		change   func(dir string) error
		replayed int
	}{
		"kill": {func(string) error { return nil }, 1},
		"crash while they are set aside": {func(dir string) error {
			return os.Rename(filepath.Join(dir, "00001.mem"), filepath.Join(dir, "1.stale"))
		}, 1},
		"the last record of the manifest is torn": {func(dir string) error {
			manifest := filepath.Join(dir, badger.ManifestFilename)
			info, err := os.Stat(manifest)
			if err != nil {
				return err
			}
			return os.Truncate(manifest, info.Size()-1)
		}, 2},
		"the last table is listed, but not durable": {func(dir string) error {
			return errors.Join(os.Truncate(filepath.Join(dir, "000002.sst"), 0), os.WriteFile(filepath.Join(dir, "UNCHECKED"), nil, 0o600))
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			dir := w.crashDuringLongReads()
			must(t, tc.change(dir))
			w.open(dir)
			if w.replayed != tc.replayed || w.wrong() > 0 {
				t.Errorf("Badger replays %d memtables, want %d; %d keys are wrong", w.replayed, tc.replayed, w.wrong())
			}
		})
	}
}

func TestCrashDuringTheRecoveryReplaysNoMemtableTwice(t *testing.T) {
	w := newWorld(t)
	dir := w.crashDuringLongReads()
	name := filepath.Join(dir, "00003.mem")
	content, err := os.ReadFile(name)
	must(t, err)
	w.open(dir)
	must(t, w.db.Close())
	must(t, os.WriteFile(name, content, 0o600))
	if w.open(dir); w.replayed > 0 || w.wrong() > 0 {
		t.Errorf("Badger replays %d memtables; %d keys are wrong", w.replayed, w.wrong())
	}
}

// The table of a stale memtable has only old versions, like the output of a compaction.
func TestCompactionDuringTheRecoveryReportsNoLoss(t *testing.T) {
	w := newWorld(t)
	dir := w.crashDuringLongReads()
	var log bytes.Buffer
	w.logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	w.stallTables = 2 // the replayed memtables wait for the compaction
	w.open(dir)
	w.beforeCheck = func() {
		await.True(t, "a replayed memtable is in a table", func() bool { return w.db.Levels()[0].NumTables > 0 })
	}
	_, err := w.CompactOnce(w.db)
	must(t, err)
	if w.Written() == 0 || log.Len() > 0 || w.wrong() > 0 {
		t.Errorf("the compaction wrote %d entries, %d keys are wrong, and the log has: %s", w.Written(), w.wrong(), &log)
	}
}
