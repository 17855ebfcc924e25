package kvstore_test

import (
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestEmbeddedSurvivorIsRecovered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Nodes: 1, Cluster: clusterkit.Config{PartitionCount: 2}})
		c.Add("node-2")
		c.WaitFor("two required copies", func(m *clusterkit.Map) bool { return m.Config.MinInSync == 2 })
		_, err := c.Store("node-1").Client().Set(t.Context(), "greeting", []byte("hello"))
		must(t, err)
		c.Stop("node-2")
		c.Stop("node-1")

		_, err = clusterkit.Recover(c.Dir("node-2"))
		must(t, err)
		c.Restart("node-2")
		survivor := c.Store("node-2")
		expectValue(t, survivor, "greeting", "hello")
		must(t, survivor.ClusterKit().SetMinInSync(t.Context(), 1))
		_, err = survivor.Client().Set(t.Context(), "greeting", []byte("again"))
		must(t, err)
	})
}
