package scenarios

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// copies returns the partitions on each node of the map.
func (w *world) copies() map[string][]string {
	m := w.Map()
	copies := map[string][]string{}
	for _, n := range m.Nodes {
		copies[n.ID] = nil
	}
	for _, p := range m.Partitions {
		for _, member := range p.Members {
			copies[member.Node] = append(copies[member.Node], p.ID)
		}
	}
	return copies
}

// change calls do, which changes the placement, and waits until all copies are in place. It fails
// the test if more copies were made than necessary. From five nodes on, teams may cost half as many again.
func (w *world) change(do func()) {
	w.t.Helper()
	before := w.copies()
	do()
	w.settle()
	made, necessary := 0, 0
	for node, copies := range w.copies() {
		necessary += max(0, len(copies)-len(before[node]))
		for _, p := range copies {
			if !slices.Contains(before[node], p) {
				made++
			}
		}
	}
	allowed := necessary
	if max(len(before), len(w.copies())) >= 5 {
		allowed = necessary * 3 / 2
	}
	if made > allowed {
		w.t.Errorf("%d copies were made, and %d are necessary", made, necessary)
	}
}

// wantLevel checks that the numbers of copies per node differ by at most one, and the same for primaries.
func (w *world) wantLevel() {
	w.t.Helper()
	copies, primaries := map[string]int{}, map[string]int{}
	for node, held := range w.copies() {
		copies[node] = len(held)
		primaries[node] = 0
	}
	for _, p := range w.Map().Partitions {
		primaries[p.Primary]++
	}
	for what, counts := range map[string]map[string]int{"copies": copies, "primaries": primaries} {
		all := slices.Collect(maps.Values(counts))
		if slices.Max(all)-slices.Min(all) > 1 {
			w.t.Errorf("%s are not distributed evenly: %v", what, counts)
		}
	}
}

// decommission removes a node, and stops it when it knows that it has left.
func (w *world) decommission(id string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	must(w.t, "decommission "+id, w.operator().Decommission(ctx, id))
	w.Eventually(id+" to leave", func() bool { return errors.Is(w.Node(id).Err(), clusterkit.ErrLeft) })
	w.Stop(id)
}

func TestGrowAndShrink(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, kvtest.Config{}, func(_ *testing.T, w *world) {
		w.underLoad(func() {
			added := []string{"node-4", "node-5"}
			for _, id := range added {
				w.change(func() { w.Add(id) })
				w.wantLevel()
			}
			for _, id := range added {
				w.change(func() { w.decommission(id) })
				w.wantLevel()
			}
		})
	})
}

// The node that leads the control plane and has the most partitions is drained, and returns.
func TestDrainTheBusiest(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, kvtest.Config{Nodes: 4}, func(t *testing.T, w *world) {
		ctx, busiest := t.Context(), w.Leader()
		w.underLoad(func() {
			must(t, "weight", w.operator().SetWeight(ctx, busiest, 2))
			w.settle()
			w.change(func() { must(t, "drain", w.operator().Drain(ctx, busiest)) })
			if copies := w.copies()[busiest]; len(copies) != 0 {
				t.Errorf("the drained node still has %v", copies)
			}
			w.change(func() { must(t, "undrain", w.operator().Undrain(ctx, busiest)) })
			w.change(func() { must(t, "weight", w.operator().SetWeight(ctx, busiest, 1)) })
			w.wantLevel()
		})
	})
}

func TestRollingRestart(t *testing.T) {
	t.Parallel()
	run(t, partitions(8), func(_ *testing.T, w *world) {
		w.underLoad(func() {
			for _, id := range w.IDs() {
				w.Stop(id)
				w.Restart(id)
				w.settle()
			}
			w.wantLevel()
		})
	})
}

// A write begins every two milliseconds and takes longer than that, so each hand-over meets
// writes in flight. They have no request IDs, so the client cannot hide an unknown outcome.
func TestHandOversFailNoWrite(t *testing.T) {
	t.Parallel()
	run(t, partitions(1), func(t *testing.T, w *world) {
		for _, id := range w.IDs() {
			w.Disk(id).SetDelay(3 * time.Millisecond)
		}
		writing, stop := context.WithCancel(t.Context())
		var writes sync.WaitGroup
		defer writes.Wait()
		defer stop()
		writes.Go(func() {
			for i := 0; writing.Err() == nil; i++ {
				writes.Go(func() {
					if _, err := w.kv.Set(t.Context(), "key", fmt.Append(nil, i)); err != nil {
						t.Errorf("write %d: %v", i, err)
					}
				})
				<-time.After(2 * time.Millisecond)
			}
		})
		for range 3 {
			<-time.After(20 * time.Millisecond)
			next := w.otherThan(w.WaitPrimary("key"))
			_, err := w.operator().Relocate(t.Context(), 0, clusterkit.Relocation{Primary: next})
			must(t, "move the primary", err)
			w.Eventually(next+" to be the primary", func() bool { return w.WaitPrimary("key") == next })
		}
		<-time.After(20 * time.Millisecond)
	})
}

// otherThan returns the first node that is none of the given ones.
func (w *world) otherThan(ids ...string) string {
	return slices.DeleteFunc(w.IDs(), func(id string) bool { return slices.Contains(ids, id) })[0]
}
