package storage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

const keysBesideDamage = 1000

// almostCompacted returns a closed store that compacts after one more table. Its first table has
// partition 1 and then partition 2.
func almostCompacted(t *testing.T) string {
	dir := t.TempDir()
	s := mustOpen(t, Options{Dir: dir})
	fill(t, s, 1, keysBesideDamage)
	fill(t, s, 2, keysBesideDamage)
	mustClose(t, s)
	for i := range numLevelZeroTables - 2 {
		s = mustOpen(t, Options{Dir: dir})
		mustApply(t, s, batch(3, set(uint64(i+1), "key", "value")))
		mustClose(t, s)
	}
	return dir
}

// spoilSector damages a sector in the first third of the first table.
func spoilSector(t *testing.T, dir string, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	table, err := os.OpenFile(filesOf(t, dir, "*.sst")[0], os.O_RDWR, 0)
	check(t, err)
	info, err := table.Stat()
	check(t, err)
	sector := make([]byte, durablefs.Sector)
	if seed%2 == 1 {
		for i := range sector {
			sector[i] = byte(random.Uint32())
		}
	}
	_, err = table.WriteAt(sector, random.Int64N(info.Size()/3/durablefs.Sector)*durablefs.Sector)
	check(t, errors.Join(err, table.Close()))
}

func awaitMending(t *testing.T, s *Store) {
	await.True(t, "the table is mended", func() bool { return len(s.damagedBlocks(t.Context())) == 0 })
}

func compact(t *testing.T, s *Store) {
	s.paddingLimit.SetLimit(1 << 40)
	check(t, s.compactUntil(t.Context(), never))
	if s.db.Levels()[0].NumTables > 0 {
		t.Fatal("the damaged table was not compacted")
	}
}

// Badger would panic in a goroutine of its own, or drop the rest of the table.
func TestDamagedTableCanBeCompacted(t *testing.T) {
	need.FullSpeed(t)
	intact := almostCompacted(t)
	for seed := range uint64(8) {
		running := seed >= 4
		t.Run(fmt.Sprintf("seed %d, running %v", seed, running), func(t *testing.T) {
			opts := Options{Dir: copyDir(t, intact), MemTableBytes: minMemTableBytes, ScrubBytesPerSecond: -1}
			if !running {
				spoilSector(t, opts.Dir, seed)
			}
			s := mustOpen(t, opts)
			if running {
				spoilSector(t, opts.Dir, seed)
				check(t, s.Scrub(t.Context()))
				awaitMending(t, s)
			}
			compact(t, s)
			wantDamaged(t, s, 1)
			if _, err := s.Get(1, []byte("key 000900")); !errors.Is(err, ErrCorrupt) {
				t.Errorf("a key that may be outdated: %v", err)
			}
			if items := dump(t, s, 2); len(items) != keysBesideDamage {
				t.Errorf("the next partition has %d keys", len(items))
			}
		})
	}
}

func TestDamageThatAReadFindsMendsTheTables(t *testing.T) {
	need.FullSpeed(t)
	opts := Options{Dir: almostCompacted(t), MemTableBytes: minMemTableBytes, ScrubBytesPerSecond: -1}
	s := mustOpen(t, opts)
	spoilSector(t, opts.Dir, 1)
	if _, err := s.Verify(t.Context(), 1, unlimited); !errors.Is(err, ErrCorrupt) {
		t.Fatalf("Verify = %v", err)
	}
	awaitMending(t, s)
	compact(t, s)
}
