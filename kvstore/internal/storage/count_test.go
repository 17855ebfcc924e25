package storage

import (
	"math/rand/v2"
	"testing"
)

// The count follows writes on both sides of the limit, a restart, and a copy that replaces the data.
func TestCount(t *testing.T) {
	opts := Options{Dir: t.TempDir(), CountBelow: []byte("n")}
	s, rng, counted := mustOpen(t, opts), rand.New(rand.NewPCG(1, 2)), map[string]bool{}
	check := func(when string, want int) {
		t.Helper()
		if got, err := s.Count(t.Context(), 0); err != nil || got != int64(want) {
			t.Fatalf("%s: %d, %v, want %d", when, got, err, want)
		}
	}
	check("without data", 0)
	for lsn := uint64(1); lsn <= 40; lsn++ {
		var writes []Write
		for range 10 {
			key := string(rune('a' + rng.IntN(26)))
			delete(counted, key)
			if rng.IntN(3) == 0 {
				writes = append(writes, del(lsn, key))
			} else if writes = append(writes, set(lsn, key, "v")); key < "n" {
				counted[key] = true
			}
		}
		mustApply(t, s, batch(0, writes...), batch(1, set(lsn, string(rune('A'+lsn)), "v")))
		if lsn == 20 {
			mustClose(t, s)
			s = mustOpen(t, opts)
		}
		check("after writes", len(counted))
	}
	source := mustOpen(t, Options{Dir: t.TempDir()})
	mustApply(t, source, batch(0, set(50, "a", "v"), set(50, "z", "v")))
	if err := transfer(t, source, s, 0).Commit(); err != nil {
		t.Fatal(err)
	}
	check("after a copy", 1)
}
