package status

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// growing is a partition in which each entry adds a key.
type growing struct {
	stored, committed uint64
	uncounted, hangs  bool
	lookups           int
}

func after(lsn uint64) Figure { return Figure{api.Usage{Keys: int64(lsn)}, lsn} }

func (g *growing) Stored() (Figure, bool) { return after(g.stored), !g.uncounted }

func (g *growing) Recent() (uint64, int) {
	if g.committed == g.stored {
		return 0, 0
	}
	return g.committed, int(g.committed - g.stored)
}

func (g *growing) Measure(ctx context.Context) (Figure, error) {
	if g.hangs {
		<-ctx.Done()
	}
	g.lookups += int(g.committed - g.stored)
	return after(g.committed), ctx.Err()
}

func TestMeterLooksUpOnlyWhatHasChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, p := NewMeter(), &growing{stored: 10, committed: 15}
		want := func(when string, usage api.Usage, lookups int) {
			t.Helper()
			if got := m.Usage(t.Context(), map[int]MeteredPartition{3: p})[3]; got != usage || p.lookups != lookups {
				t.Errorf("%s: %+v after %d lookups, want %+v after %d", when, got, p.lookups, usage, lookups)
			}
		}
		want("with recent writes", api.Usage{Keys: 15}, 5)
		want("again", api.Usage{Keys: 15}, 5)
		p.stored, p.committed = 20, 20
		want("when all is stored", api.Usage{Keys: 20}, 5)
		p.committed, p.hangs = 21, true
		want("while the storage hangs", api.Usage{Keys: 20, Behind: true}, 6)
		p.uncounted = true
		if got := m.Usage(t.Context(), map[int]MeteredPartition{3: p}); len(got) != 0 {
			t.Errorf("before the census: %+v", got)
		}
	})
}

func TestMeterLimitsItsWorkAndStarvesNoPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count, recent, seconds = 8, 20_000, 60
		m, all := NewMeter(), map[int]MeteredPartition{}
		var each [count]growing
		for i := range each {
			each[i].committed, all[i] = recent, &each[i]
		}
		for range 100 * seconds {
			for i := range each {
				each[i].stored, each[i].committed = each[i].stored+1, each[i].committed+1
			}
			for i, u := range m.Usage(t.Context(), all) {
				if lag := time.Duration(int64(each[i].committed)-u.Keys) * 10 * time.Millisecond; lag > 5*time.Second || u.Behind != (lag > 0) {
					t.Fatalf("partition %d is %v behind, and says %t", i, lag, u.Behind)
				}
			}
			<-time.After(10 * time.Millisecond)
		}
		lookups := 0
		for i := range each {
			lookups += each[i].lookups
		}
		if most := maxLookups + recent + int(seconds*time.Second/lookupEvery); lookups > most {
			t.Errorf("%d lookups, want at most %d", lookups, most)
		}
	})
}
