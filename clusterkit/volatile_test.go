package clusterkit

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// copyLog records the calls of a hook.
type copyLog struct {
	mu    sync.Mutex
	calls []string
}

func (l *copyLog) hook(partition string, from, to *Node) {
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

func volatileStore(o *Options) { o.VolatileStore = true }

// TestVolatileNodeRestarts checks that Raft sees the same server after a
// restart.
func TestVolatileNodeRestarts(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startThree(t, volatileStore)
	before := c.nodes["node-2"].Self()
	c.kill("node-2")
	var log copyLog
	c.start(func(ck *ClusterKit) { ck.OnPartitionChange(log.hook) }, "node-2")
	c.ready("node-2")
	after := c.nodes["node-2"].Self()
	if after.Store == before.Store || after.Store != c.nodes["node-2"].StoreID() || after.RaftID != before.RaftID {
		t.Errorf("%+v came back as %+v", before, after)
	}
	c.settled(3)
	copied := 0
	for _, call := range log.all() {
		if strings.Contains(call, "node-2 from node-") {
			copied++
		}
	}
	if copied != len(c.partitions()) {
		t.Errorf("%d of %d partitions were copied: %q", copied, len(c.partitions()), log.all())
	}
	for _, p := range c.partitions() {
		if p.Began != 1 {
			t.Errorf("two copies were left: %+v", p)
		}
	}
}

func TestVolatileClusterRestarts(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startThree(t, volatileStore)
	epochs := make([]uint64, len(c.partitions()))
	for i, p := range c.partitions() {
		epochs[i] = p.Epoch
	}
	for _, id := range three {
		c.kill(id)
	}
	var log copyLog
	c.start(func(ck *ClusterKit) { ck.OnPartitionChange(log.hook) }, three...)
	c.ready(three...)
	c.settled(3)
	for i, p := range c.partitions() {
		if p.Began == 1 || p.Epoch <= epochs[i] {
			t.Errorf("nobody has the data of %+v", p)
		}
	}
	c.eventually("word that every partition begins empty", func() bool {
		told := make(map[string]bool)
		for _, call := range log.all() {
			if id, found := strings.CutSuffix(call, "from nobody"); found {
				told[id] = true
			}
		}
		return len(told) == 3*len(epochs)
	})
}
