package scenarios

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// The survivor has no majority, so its map keeps the dead nodes as primaries.
func TestUnrelatedClusterOnThePortOfADeadNodeGetsNoRequest(t *testing.T) {
	const survivor, replaced = "node-1", "node-2"
	unrelated := false
	config := partitions(4)
	config.Options = func(control *clusterkit.Options, _ *kvstore.Options) {
		if unrelated {
			control.Bootstrap = true
			control.JoinAddr = ""
			control.RaftAddr = replaced + ":9002" // at the old one, the survivor would call for the node
			control.Config = &clusterkit.Config{PartitionCount: 4, ReplicationFactor: 1, MinInSync: 1}
		}
	}
	run(t, config, func(t *testing.T, w *world) {
		key := keyWithPrimary(w, replaced)
		w.Pause("node-3")
		w.Kill(replaced)
		w.Kill("node-3")
		w.Wipe(replaced)
		unrelated = true
		w.Restart(replaced)
		await.True(t, "the unrelated cluster to have the key", func() bool {
			status, _ := w.Request(replaced, http.MethodPut, kvwire.PathKV+key, "unrelated")
			return status == http.StatusNoContent
		})
		if got := w.Get(survivor, "/partitions/key?key="+key); !strings.Contains(got, `"primary":{"id":"`+replaced+`"`) {
			t.Fatalf("the survivor has another primary: %s", got)
		}

		for _, line := range []string{"PUT " + kvwire.PathKV + key, "GET " + kvwire.PathKV + key, "POST " + kvwire.PathLocks + key + "?ttl=1m"} {
			method, path, _ := strings.Cut(line, " ")
			if status, answer := w.Request(survivor, method, path, ""); status != http.StatusServiceUnavailable {
				t.Errorf("%s: %d %s", line, status, answer)
			}
		}
		if got := w.Get(replaced, kvwire.PathKV+key); got != "unrelated" {
			t.Errorf("the unrelated cluster has the value %q", got)
		}
	})
}

func TestOnlyCopiesReturnAfterAStartWithoutTheVolume(t *testing.T) {
	const id = "node-2"
	config := kvtest.Config{Cluster: clusterkit.Config{ReplicationFactor: 1, MinInSync: 1}}
	run(t, config, func(t *testing.T, w *world) {
		w.setAll("key-", "kept")
		volume := w.Dir(id) + "-volume"
		w.Kill(id)
		must(t, "unmount", os.Rename(w.Dir(id), volume))
		w.Wipe(id)
		before := w.Get("node-1", "/consensus/stats")
		w.Restart(id)
		await.True(t, "the empty directory to replace the volume in Raft", func() bool {
			now := raftIDs(w.Get("node-1", "/consensus/stats"), id)
			return len(now) == 1 && !strings.Contains(before, now[0])
		})
		await.True(t, "three voters", func() bool {
			return strings.Count(w.Get("node-1", "/consensus/stats"), `"voter":true`) == 3
		})
		w.Kill(id)
		w.Wipe(id)
		must(t, "mount", os.Rename(volume, w.Dir(id)))
		w.Restart(id)
		w.settle()
		for i := range spreadKeys {
			key := fmt.Sprint("key-", i)
			await.True(t, key+" to be back", func() bool { return w.Get(id, kvwire.PathKV+key) == "kept" })
		}
	})
}

// raftIDs returns the Raft IDs of a node that appear in a text.
func raftIDs(text, node string) []string {
	ids := regexp.MustCompile(node+`/[0-9a-f-]{36}`).FindAllString(text, -1)
	slices.Sort(ids)
	return slices.Compact(ids)
}
