package storage

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// usageModel has the last write of each key.
type usageModel map[string]Write

// write changes some distinct keys in the spaces 0 to 3, with small and large values.
func (m usageModel) write(rng *rand.Rand, lsn uint64) (writes []Write, shapes []Shape) {
	for _, letter := range rng.Perm(26)[:10] {
		key := string(rune(letter%4)) + strings.Repeat(string(rune('a'+letter)), 1+letter%3)
		w := set(lsn, key, strings.Repeat("v", []int{0, 1, layout.LargeValue - 1, layout.LargeValue, 5000}[rng.IntN(5)]))
		w.Effect.Expires = rng.Uint64N(2)
		exists := rng.IntN(3) > 0
		if m[key] = w; !exists {
			w = del(lsn, key)
			delete(m, key)
		}
		writes, shapes = append(writes, w), append(shapes, Shape{w.Effect.Key, len(w.Effect.Value), exists, w.Effect.Expires != 0})
	}
	return writes, shapes
}

// counted is the usage of the spaces that the test counts.
type counted [3]Usage

func countedOf(us Usages) counted { return counted{us.Of(0), us.Of(1), us.Of(2)} }

func (m usageModel) usage() (all counted) {
	for key, w := range m {
		if int(key[0]) < len(all) {
			u := &all[key[0]]
			u.Keys, u.Expiring, u.Bytes = u.Keys+1, u.Expiring+int64(w.Effect.Expires), u.Bytes+int64(len(key)+len(w.Effect.Value))
		}
	}
	return all
}

func wantUsage(t *testing.T, when string, s *Store, want counted) {
	t.Helper()
	if got, _, known := s.Usage(0); !known || countedOf(got) != want || len(got) > len(want) {
		t.Fatalf("%s: %+v, known %t, want %+v", when, got, known, want)
	}
}

// usageWith returns the usage that partition 0 would have if some keys had other shapes.
func usageWith(t *testing.T, s *Store, shapes []Shape) (Usages, error) {
	usage, _, _ := s.Usage(0)
	var keys []string
	for _, shape := range shapes {
		usage = s.Counter().Add(usage, 1, shape)
		keys = append(keys, string(shape.Key))
	}
	replaced, err := s.UsageOf(t.Context(), 0, keys)
	return usage.Add(-1, replaced), err
}

// The usage follows writes, a restart, a copy that is resumed after a restart, and a drop.
func TestCount(t *testing.T) {
	opts := Options{Dir: t.TempDir(), CountBelow: []byte{3}}
	s, rng, model := mustOpen(t, opts), rand.New(rand.NewPCG(1, 2)), usageModel{}
	wantUsage(t, "without data", s, counted{})
	for lsn := uint64(1); lsn <= 40; lsn++ {
		writes, shapes := model.write(rng, lsn)
		if lsn%2 == 1 {
			if got, err := usageWith(t, s, shapes); err != nil || countedOf(got) != model.usage() {
				t.Fatalf("before entry %d is applied: %+v, %v, want %+v", lsn, got, err, model.usage())
			}
		}
		mustApply(t, s, batch(0, writes...), batch(1, set(lsn, string(rune('A'+lsn)), "v")))
		if lsn%10 == 0 {
			mustClose(t, s)
			s = mustOpen(t, opts)
		}
		wantUsage(t, "after writes", s, model.usage())
	}
	if _, err := s.Verify(t.Context(), 0, unlimited); err != nil {
		t.Fatalf("the lookups have spoiled the digest: %v", err)
	}

	s.mu.Lock()
	s.tallies[layout.Generation{Partition: 0, Number: s.checkpoints[0].Generation}] = tally{partial: true}
	s.mu.Unlock()
	if _, _, known := s.Usage(0); known {
		t.Fatal("the usage is known without a census")
	}

	source := mustOpen(t, Options{Dir: t.TempDir()})
	mustApply(t, source, batch(0, set(50, "\x00", "v"), set(50, "\x02", strings.Repeat("v", 100)), set(50, "z", "v")))
	snap, err := source.Snapshot(0)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(err)
	defer snap.Close()
	items, err := readAll(snap)
	must(err)
	l, err := s.Load(0, origin(snap))
	must(err)
	must(l.Add(items[:1]))
	must(l.Suspend())
	mustClose(t, s)
	s = mustOpen(t, opts)
	l, err = s.Resume(0)
	must(err)
	must(l.Add(items[1:]))
	wantUsage(t, "during a copy", s, model.usage())
	must(l.Commit())
	wantUsage(t, "after a copy", s, counted{0: {Keys: 1, Bytes: 2}, 2: {Keys: 1, Bytes: 101}})
	must(s.Drop(0))
	wantUsage(t, "after a drop", s, counted{})
}
