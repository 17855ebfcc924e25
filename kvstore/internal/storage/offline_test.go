package storage

import (
	"crypto/sha256"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/wal"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

func checksums(t *testing.T, dir string) map[string][sha256.Size]byte {
	sums := map[string][sha256.Size]byte{}
	must(t, filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(name)
		sums[name] = sha256.Sum256(data)
		return err
	}))
	return sums
}

// The first write is in a table of Badger, the next two are in its memtable, and the rest only in the log.
func TestReadFindsWritesWhereverACrashLeftThem(t *testing.T) {
	dir, running, large := t.TempDir(), t.TempDir(), strings.Repeat("x", 1000)
	set := func(key, value string) effect.Effect {
		return effect.Effect{Kind: effect.Set, Key: []byte(key), Value: []byte(value)}
	}
	writes := []effect.Effect{
		set("a table", large), set("b memtable", "2"), set("a deleted", "3"),
		set("a log", "4"), {Kind: effect.Delete, Key: []byte("a deleted")}, set("c other space", "6"),
	}
	log, _, err := wal.Open(wal.Options{Dir: filepath.Join(dir, "log"), SegmentBytes: 1 << 20})
	must(t, err)
	for i, o := range writes {
		if i < 3 { // these must come from the storage
			o = set("a outdated", "")
		}
		must(t, log.Append([]wal.Record{{Kind: wal.KindEntry, Partition: 7, Epoch: 1, LSN: uint64(i + 1), Data: effect.Append(nil, effect.Entry{Effects: []effect.Effect{o}})}}))
	}
	must(t, log.Close())
	for _, lsns := range [][]uint64{{1}, {2, 3}} {
		s, err := Open(Options{Dir: running, StoreID: "store", MemTableBytes: 8 << 20})
		must(t, err)
		for _, lsn := range lsns {
			must(t, s.Apply([]Batch{{Partition: 7, Through: partition.Position{Epoch: 1, LSN: lsn}, Writes: []Write{{Effect: writes[lsn-1], Epoch: 1, LSN: lsn}}}}))
		}
		if len(lsns) > 1 {
			err = os.CopyFS(filepath.Join(dir, "data"), os.DirFS(running))
		}
		must(t, errors.Join(err, s.Close()))
	}

	before := checksums(t, dir)
	got, err := ReadStopped(dir, 'a', 'b')
	must(t, err)
	want := map[StoppedKey]string{{7, "a table"}: large, {7, "b memtable"}: "2", {7, "a log"}: "4"}
	if !maps.EqualFunc(got, want, func(a []byte, b string) bool { return string(a) == b }) {
		t.Errorf("the values are %v", got)
	}
	if !maps.Equal(before, checksums(t, dir)) {
		t.Error("files have changed")
	}
}
