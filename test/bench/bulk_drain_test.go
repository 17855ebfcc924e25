//go:build bench

package bench

import (
	"strconv"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// TestDrain moves all data of a node to a second one. Each round writes its own data, because
// a move changes their layout on disk.
func TestDrain(t *testing.T) {
	data := newDataset(1_000_000, 256)
	for round := range rounds(3) {
		t.Run(strconv.Itoa(round+1), func(t *testing.T) {
			c := startFilled(t, localcluster.Options{Nodes: 1}, data)
			source := c.Nodes()[0]
			baseline := c.copyFiles()
			c.throttle(0)
			added := c.addPaused()
			compare(t, "drain, unthrottled", c.drain(source), "s", "cp and sync", baseline)
			t.Logf("%.0f MiB were sent, %.0f of them as snapshots", c.sentMiB(source), c.snapshotMiB(added))
			if round == 0 {
				c.checkData(data)
			}
		})
	}
}

// copyFiles returns the seconds that cp and sync take for the data of the first node. The node
// is stopped meanwhile, so that no compaction deletes a file.
func (c *cluster) copyFiles() float64 {
	c.t.Helper()
	must(c.t, "stop", c.Stop(c.ctx, 0))
	syscall.Sync()
	took := seconds(func() {
		run(c.t, "cp", "-r", dataDir(c.Nodes()[0]), c.t.TempDir())
		syscall.Sync()
	})
	c.restartAll()
	return took
}
