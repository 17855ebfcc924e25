//go:build bench

package bench

import (
	"fmt"
	"os"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// TestGrowingNode measures what grows with the data of one node: open files, memory and the start. It
// fills the node to a tenth of the dataset, and then completely.
func TestGrowingNode(t *testing.T) {
	data := newDataset(50_000_000, 256)
	c := startCluster(t, localcluster.Options{Nodes: 1, Env: []string{"MEMORY_BUDGET=1GiB"}})
	written := 0
	for _, keys := range []int{data.Keys / 10, data.Keys} {
		c.write(data, written, keys)
		written = keys
		c.storeWrites()
		c.measureNode(fmt.Sprint(keys, " keys: "))
	}
}

// measureNode kills the only node, and measures the next process. That starts with a cold page cache.
func (c *cluster) measureNode(name string) {
	t, node := c.t, c.Nodes()[0]
	record(t, name+"disk space", storedMiB(node), "MiB")
	must(t, "kill", c.Kill9(c.ctx, 0))
	evictFiles(t, node.DataDir)

	ready := seconds(func() {
		must(t, "start", c.Restart(c.ctx, 0))
		must(t, "wait", c.WaitInSync(c.ctx))
	})
	record(t, name+"start until ready", ready, "s")

	memory, err := timing.MemoryOf(node.PID())
	must(t, "memory", err)
	record(t, name+"memory afterwards", float64(memory.Anonymous)/mib, "MiB")
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", node.PID()))
	must(t, "list the open files", err)
	record(t, name+"file descriptors", float64(len(files)), "files")
}
