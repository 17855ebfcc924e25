package clusters_test

import (
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// A data directory is replaced by an earlier copy of itself, and its node
// returns immediately. The cluster detects this, and the copies of that node
// are no longer in sync.
func TestRestoredDataDirectory(t *testing.T) {
	config := clustertest.Config{Cluster: clusterkit.Config{PartitionCount: 1}}
	inManagedCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		inSync := func() bool {
			m := c.Node("node-3").Map()
			copied, ok := m.CurrentMember(&m.Partitions[0], "node-3")
			return ok && m.Partitions[0].IsInSync(copied)
		}
		c.Kill("node-3")
		c.Restart("node-3")
		c.WaitReady("node-3")
		dir, backup := c.Dir("node-3"), testdisk.TempDir(t)
		c.Kill("node-3")
		copyDir(t, backup, dir)
		c.Restart("node-3")
		c.WaitReady("node-3")
		if !inSync() {
			t.Fatal("a restart alone costs the node its copies")
		}
		c.Kill("node-3")
		c.Wipe("node-3")
		copyDir(t, dir, backup)
		c.Restart("node-3")
		c.WaitReady("node-3")
		if inSync() {
			t.Error("the restored copy counts as complete")
		}
	})
}
