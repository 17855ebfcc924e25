package clusters_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// Nodes 2 and 3 elect a leader and commit an entry. Node 2 is restored from an older snapshot of its
// volume, and continues with node 1. Node 3 must adopt their map when it returns.
func TestMapsConvergeAfterQuorumForgetsEntries(t *testing.T) {
	kill := func(_ *testing.T, c *clustertest.Cluster) { c.Kill("node-3") }
	for name, test := range map[string]struct {
		leave func(*testing.T, *clustertest.Cluster)
		// stops is set if node 3 returns with a map that includes the entry.
		stops bool
	}{
		"killed": {leave: kill},
		"killed after elections that have skipped terms": {leave: func(t *testing.T, c *clustertest.Cluster) {
			for _, key := range []string{"first", "second"} {
				c.Kill("node-2")
				c.Kill("node-3")
				c.Restart("node-2")
				c.Restart("node-3")
				commitMetadata(t, c, key, "node-2", "node-3")
			}
			kill(t, c)
		}},
		"isolated": {stops: true, leave: func(_ *testing.T, c *clustertest.Cluster) { c.Isolate("node-3") }},
		"killed after a Raft snapshot": {stops: true, leave: func(t *testing.T, c *clustertest.Cluster) {
			if err := inside(c.Node("node-3")).Snapshot(); err != nil {
				t.Fatal(err)
			}
			kill(t, c)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
				volume := t.TempDir()
				synctest.Wait()
				copyDir(t, volume, c.Dir("node-2"))
				c.Kill("node-1")
				commitMetadata(t, c, "forgotten", "node-2", "node-3")

				test.leave(t, c)
				c.Kill("node-2")
				c.Wipe("node-2")
				copyDir(t, c.Dir("node-2"), volume)
				c.Restart("node-1")
				c.Restart("node-2")
				commitMetadata(t, c, "kept", "node-1", "node-2")

				c.Heal()
				if c.Node("node-3") == nil {
					c.Restart("node-3")
				}
				if test.stops {
					c.Eventually("node-3 to stop", func() bool { return c.Node("node-3").Err() != nil })
					if err := c.Node("node-3").Err(); errors.Is(err, clusterkit.ErrDataDir) {
						t.Fatalf("a supervisor would not restart the node after: %v", err)
					}
					c.Kill("node-3")
					c.Restart("node-3")
				}
				c.WaitFor("the same map on all nodes", func(m *clusterkit.Map) bool {
					return m.Metadata["kept"] != "" && m.Metadata["forgotten"] == ""
				})
				c.WaitHealthy()
			})
		})
	}
}

// commitMetadata sets a key, and waits until the given nodes have applied it.
func commitMetadata(t *testing.T, c *clustertest.Cluster, key string, ids ...string) {
	t.Helper()
	c.Eventually("a quorum", func() bool { return c.Node(ids[0]).SetMetadata(t.Context(), key, "set") == nil })
	c.WaitFor("the key "+key, func(m *clusterkit.Map) bool { return m.Metadata[key] != "" }, ids...)
}
