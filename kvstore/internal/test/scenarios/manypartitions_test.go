package scenarios

import (
	"fmt"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// Each new map has a Raft entry of its own, and costs all nodes a pass over all partitions.
func TestManyPartitionsChangeInFewMaps(t *testing.T) {
	need.FullSpeed(t)
	run(t, partitions(512), func(t *testing.T, w *world) {
		w.WaitHealthy()
		leader := w.Leader()
		victim := slices.DeleteFunc(w.IDs(), func(id string) bool { return id == leader })[0]
		wantMaps := func(most uint64, what string, change func()) {
			before := w.Node(leader).Map().Version
			change()
			if maps := w.Node(leader).Map().Version - before; maps > most {
				t.Errorf("%s takes %d maps, want at most %d", what, maps, most)
			}
		}
		wantMaps(25, "a failover", func() {
			w.Kill(victim)
			w.WaitFor("all partitions to continue", func(m *clusterkit.Map) bool {
				return !slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool { return len(p.InSync) != 2 })
			})
		})
		for i := range 100 {
			_, err := w.kv.Set(t.Context(), fmt.Sprint("key ", i), []byte("value"))
			must(t, "set", err)
		}
		wantMaps(100, "the return of the node", func() {
			w.Restart(victim)
			w.WaitHealthy()
		})
	})
}
