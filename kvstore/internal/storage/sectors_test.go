package storage

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var sectorSeeds = flag.Uint64("sector-seeds", 40, "number of damaged tables in TestDamagedTableShowsNoEarlierState")

// writeRounds returns a closed store in which each round has its own table, and overwrites all keys.
func writeRounds(t *testing.T, rounds, keys int) string {
	dir := t.TempDir()
	for round := range rounds {
		s := mustOpen(t, Options{Dir: dir})
		var writes []Write
		for i := range keys {
			writes = append(writes, set(uint64(round*keys+i+1), fmt.Sprintf("key %04d", i), fmt.Sprint("round ", round)))
		}
		mustApply(t, s, batch(1, writes...))
		mustClose(t, s)
	}
	return dir
}

// If a table loses an entry, Badger finds the one before it in another table.
func TestDamagedTableShowsNoEarlierState(t *testing.T) {
	need.Time(t)
	const keys = 1000
	intact := writeRounds(t, 2, keys)
	for seed := range *sectorSeeds {
		random := rand.New(rand.NewPCG(seed, 0))
		dir := copyDir(t, intact)
		name := filesOf(t, dir, "*.sst")[1]
		table, err := os.ReadFile(name)
		check(t, err)
		sector := table[random.IntN(len(table)/durablefs.Sector)*durablefs.Sector:][:durablefs.Sector]
		switch seed % 3 {
		case 0:
			clear(sector)
		case 1:
			for i := range sector {
				sector[i] = byte(random.Uint32())
			}
		case 2:
			sector[random.IntN(len(sector))] ^= 1 << random.IntN(8)
		}
		check(t, os.WriteFile(name, table, 0o600))

		s, err := Open(Options{Dir: dir, StoreID: "store", ScrubBytesPerSecond: -1})
		if err != nil {
			continue
		}
		for i := range keys {
			v, err := s.Get(1, fmt.Appendf(nil, "key %04d", i))
			_, known := s.Checkpoint(1)
			if known && !errors.Is(err, ErrCorrupt) && string(v.Data) != "round 1" {
				t.Errorf("seed %d: key %d is %q, %v; the damage is %v", seed, i, v.Data, err, s.Damaged(1))
				break
			}
		}
		mustClose(t, s)
	}
}

// Badger deletes the tables that its manifest does not list, and the store deletes values without keys.
func TestNoFileIsDeletedBecauseAnotherLacksItsRecord(t *testing.T) {
	opts := Options{Dir: t.TempDir(), StoreID: "store"}
	manifest := filepath.Join(opts.Dir, "MANIFEST")
	var versions [][]byte
	for lsn := range uint64(2) {
		s := mustOpen(t, opts)
		mustApply(t, s, batch(1, set(lsn+1, fmt.Sprint(lsn), strings.Repeat("v", 100))))
		mustClose(t, s)
		content, err := os.ReadFile(manifest)
		check(t, err)
		versions = append(versions, content)
	}
	wantRefusal := func(what string) {
		t.Helper()
		s, err := Open(opts)
		if err == nil {
			mustClose(t, s)
		}
		if err == nil || !strings.Contains(err.Error(), manifest) {
			t.Fatalf("%s: Open = %v", what, err)
		}
	}
	check(t, os.WriteFile(manifest, versions[0], 0o600))
	wantRefusal("the manifest lacks its end")
	check(t, os.WriteFile(manifest, versions[1], 0o600))
	s := mustOpen(t, opts)
	wantValue(t, s, 1, "1", strings.Repeat("v", 100))
	mustClose(t, s)

	for _, name := range append(filesOf(t, opts.Dir, "*.sst"), manifest) {
		check(t, os.Remove(name))
	}
	wantRefusal("only the values are left")
}

// The process has ended after Badger wrote a memtable to a table, and before it listed the table.
func TestCrashBeforeATableIsListedIsNoDamage(t *testing.T) {
	dir := writeRounds(t, 1, 10)
	s := mustOpen(t, Options{Dir: dir})
	mustApply(t, s, batch(1, set(11, "new", "value")))
	crashed := copyDir(t, dir)
	mustClose(t, s)
	tables := filesOf(t, dir, "*.sst")
	newest := tables[len(tables)-1]
	check(t, os.Rename(newest, filepath.Join(crashed, filepath.Base(newest))))
	wantValue(t, mustOpen(t, Options{Dir: crashed}), 1, "new", "value")
}
