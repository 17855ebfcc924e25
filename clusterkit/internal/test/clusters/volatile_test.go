package clusters_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// copyLog records the calls of a hook.
type copyLog struct {
	mu    sync.Mutex
	calls []string
}

func (l *copyLog) hook(partition string, from, to *clusterkit.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	source := "nobody"
	if from != nil {
		source = from.ID
	}
	l.calls = append(l.calls, fmt.Sprintf("%s: %s from %s", partition, to.ID, source))
}

func (l *copyLog) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.calls)
}

// forget deletes the recorded calls.
func (l *copyLog) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls = nil
}

// volatileStores configures nodes that lose their data. The log records the hooks of some of them.
func volatileStores(log *copyLog, ids ...string) clustertest.Config {
	config := fewPartitions()
	config.Options = func(o *clusterkit.Options) { o.VolatileStore = true }
	config.Prepare = func(ck *clusterkit.ClusterKit) {
		if slices.Contains(ids, ck.GetMyNodeID()) {
			ck.OnPartitionChange(log.hook)
		}
	}
	return config
}

// TestVolatileNodeRestarts checks that Raft sees the same server after a
// restart.
func TestVolatileNodeRestarts(t *testing.T) {
	var log copyLog
	inCluster(t, volatileStores(&log, "node-2"), func(t *testing.T, c *clustertest.Cluster) {
		before := c.Node("node-2").Self()
		c.Kill("node-2")
		log.forget()
		c.Restart("node-2")
		c.WaitReady("node-2")
		after := c.Node("node-2").Self()
		if after.Store == before.Store || after.Store != c.Node("node-2").StoreID() || after.RaftID != before.RaftID {
			t.Errorf("%+v came back as %+v", before, after)
		}
		waitSettled(c, 3)
		copied := 0
		for _, call := range log.all() {
			if strings.Contains(call, "node-2 from node-") {
				copied++
			}
		}
		if copied != len(c.Map().Partitions) {
			t.Errorf("%d of %d partitions were copied: %q", copied, len(c.Map().Partitions), log.all())
		}
		for _, p := range c.Map().Partitions {
			if p.Began != 1 {
				t.Errorf("two copies were left: %+v", p)
			}
		}
	})
}

func TestVolatileClusterRestarts(t *testing.T) {
	var log copyLog
	inCluster(t, volatileStores(&log, three...), func(t *testing.T, c *clustertest.Cluster) {
		epochs := make([]uint64, len(c.Map().Partitions))
		for i, p := range c.Map().Partitions {
			epochs[i] = p.Epoch
		}
		kill(c, three...)
		log.forget()
		restart(c, three...)
		c.WaitReady()
		waitSettled(c, 3)
		for i, p := range c.Map().Partitions {
			if p.Began == 1 || p.Epoch <= epochs[i] {
				t.Errorf("nobody has the data of %+v", p)
			}
		}
		c.Eventually("word that every partition begins empty", func() bool {
			told := make(map[string]bool)
			for _, call := range log.all() {
				if id, found := strings.CutSuffix(call, "from nobody"); found {
					told[id] = true
				}
			}
			return len(told) == 3*len(epochs)
		})
	})
}
