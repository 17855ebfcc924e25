package replicated

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

func TestOneNodeGrowsToThreeAndShrinksAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, clusterkit.Config{PartitionCount: 2}, newLedger, Options{}, func(o *clusterkit.Options) {
			o.Bootstrap, o.Grow = false, true
			if o.NodeID == "node-1" {
				o.JoinAddr = ""
			}
		})
		last := ""
		update := func(node, tag string) {
			t.Helper()
			if before, err := c.store(node).Update(t.Context(), "k", []byte(tag)); err != nil || string(before) != last {
				t.Fatalf("%s follows %q, want %q: %v", tag, before, last, err)
			}
			last = tag
		}
		update("node-1", "alone")
		c.Add("node-2")
		c.Add("node-3")
		c.WaitHealthy()
		c.Kill("node-1")
		c.WaitPrimary("k")
		update("node-2", "without the first")
		if got := c.Map().Config.MinInSync; got != 2 {
			t.Errorf("writes need %d copies", got)
		}

		c.Wipe("node-1")
		c.Restart("node-1")
		c.WaitHealthy()
		update("node-1", "after the loss of a disk")
		if err := c.Node("node-2").SetMinInSync(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		for _, factor := range []int{1, 3} {
			if err := c.Node("node-2").SetReplicationFactor(t.Context(), factor); err != nil {
				t.Fatal(err)
			}
			c.WaitFor("the copies", func(m *clusterkit.Map) bool {
				return len(m.Partitions[0].InSync) == factor && len(m.Partitions[1].InSync) == factor
			})
			update("node-3", strings.Repeat("copy", factor))
		}
	})
}
