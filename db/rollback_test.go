package db_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

const entry = "clusterkit/db-deletions"

// withoutDBOn makes the nodes in the set start with CopyPartitions.
func withoutDBOn(nodes map[string]bool) func(*world, *clusterkit.ClusterKit, *clusterkit.Storage) bool {
	return func(_ *world, ck *clusterkit.ClusterKit, _ *clusterkit.Storage) bool { return !nodes[ck.GetMyNodeID()] }
}

func TestANodeWithoutADBLetsNoDeletedKeyReturn(t *testing.T) {
	for _, rolledBack := range []string{"node-2", "node-3"} {
		t.Run(rolledBack, func(t *testing.T) {
			old := map[string]bool{}
			inWorld(t, setup{dropsTombstones: true, prepare: withoutDBOn(old)}, func(w *world) {
				w.fill(5)
				w.Stop("node-3")
				w.must(w.db("node-1").Write(w.t.Context(), clusterkit.Item{Key: keyOf(4), Deleted: true}))
				w.Stop("node-2")
				old[rolledBack] = true
				w.Eventually("the lease", w.Restart("node-2").HoldsLease)
				w.Restart("node-3")
				<-time.After(5 * time.Second)
				w.expectEqual(allKeys)
				w.expectReported(rolledBack, "call NewDB")
				if status, _ := w.request(http.MethodGet, rolledBack, "/readyz"); status == http.StatusOK {
					w.t.Error("a rolling restart would continue")
				}
				w.fails(w.Node("node-1").DeleteMetadata(w.t.Context(), entry), clusterkit.ErrRefused, "NewDB")

				clear(old)
				w.Stop(rolledBack)
				w.Restart(rolledBack)
				w.settle()
				w.expectFilled(4)
				w.expect("node-1", keyOf(4), "")
			})
		})
	}
}

func TestAnApplicationReturnsFromADBToReplicate(t *testing.T) {
	old := map[string]bool{}
	inWorld(t, setup{prepare: withoutDBOn(old)}, func(w *world) {
		w.must(w.db("node-1").Update(w.t.Context(), "key", func(clusterkit.Item, bool) (clusterkit.Item, error) {
			return clusterkit.Item{Deleted: true}, nil
		}))
		if !strings.Contains(w.fromAll("/metadata"), entry) {
			w.t.Error("the deletion is not recorded")
		}
		if status, body := w.request(http.MethodDelete, "node-1", "/metadata/"+url.PathEscape(entry)); status >= 300 {
			w.t.Fatal(body)
		}
		for _, id := range w.IDs() {
			old[id] = true
			w.Stop(id)
			w.must(w.replicate(w.t.Context(), "key", id))
			w.Restart(id)
			w.settle()
		}
	})
}

func TestAnEarlyDeletionDoesNotBlockTheUpgrade(t *testing.T) {
	old := map[string]bool{"node-1": true, "node-2": true, "node-3": true}
	inWorld(t, setup{replicas: 2, prepare: withoutDBOn(old)}, func(w *world) {
		planned := w.Map().Partitions[0].Desired
		for _, id := range planned {
			old[id] = false
			w.Stop(id)
			w.Restart(id)
			w.settle()
		}
		w.must(w.put(planned[0], "key", "value"))
		w.fails(w.db(planned[0]).Write(w.t.Context(), clusterkit.Item{Key: "key", Deleted: true}), clusterkit.ErrUnavailable, "call NewDB on all")
		w.must(w.Node(planned[0]).Decommission(w.t.Context(), planned[1]))
	})
}

func TestANodeWithoutADBStillTakesALastReplica(t *testing.T) {
	inWorld(t, setup{nodes: 1, volatile: true, prepare: withoutDBOn(map[string]bool{"node-2": true})}, func(w *world) {
		w.fill(5)
		w.must(w.db("node-1").Write(w.t.Context(), clusterkit.Item{Key: keyOf(4), Deleted: true}))
		w.Add("node-2")
		w.expectReported("node-2", "call NewDB")
		w.stopInTime("node-1")
		if held := w.disk("node-2").items(only); len(held) != 5 {
			w.t.Errorf("the node has %v", held)
		}
	})
}
