//go:build compat

package bulk

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

func TestCompatPartitionsMoveInBothDirections(t *testing.T) {
	old := release.Build(t, release.Protocol4, "cmd/kvnode")
	for name, data := range map[string]dataset{
		"tiny values":  {keys: 20_000, valueBytes: 8},
		"small values": {keys: 20_000, valueBytes: 256},
		"large values": {keys: 100, valueBytes: 200 << 10},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, localcluster.Options{Binary: old, Nodes: 1, Env: []string{"LOG_RETAIN_BYTES=1"}})
			c.ctx = harness.Within(t, 3*time.Minute)
			c.write(data, 0, data.keys)
			// Each start begins a new segment of the log. So the node can delete those with the data.
			c.kvnode = old
			c.restartAll()
			source := c.Nodes()[0]
			for _, kvnode := range []string{program(t, "kvnode"), old} {
				c.kvnode = kvnode
				added := c.addPaused()
				c.drain(source)
				if got := c.snapshotMiB(added); got < data.mebibytes()/2 {
					t.Errorf("%s has received %.1f of %.1f MiB as snapshots", added.ID, got, data.mebibytes())
				}
				if failures := c.metric("kvstore_migration_repeated_chunks_total", added); failures > 0 {
					t.Errorf("%s has requested %v chunks again", added.ID, failures)
				}
				c.checkData(data)
				source = added
			}
		})
	}
}
