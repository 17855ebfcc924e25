package clusters_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func wantTeams(t *testing.T, c *clustertest.Cluster, teams int) {
	t.Helper()
	c.WaitHealthy()
	sets := map[string]int{}
	for _, p := range c.Map().Partitions {
		sets[strings.Join(slices.Sorted(slices.Values(p.Desired)), " ")]++
	}
	if len(sets) != teams {
		t.Fatalf("want %d replica sets, and these have partitions: %v", teams, sets)
	}
}

// copySlowly makes each copy take longer than the start of a node.
func copySlowly(ck *clusterkit.ClusterKit) {
	ck.OnPartitionChange(func(string, *clusterkit.Node, *clusterkit.Node) { <-time.After(100 * time.Millisecond) })
}

// The leader also plans from the replicas that exist, while earlier moves are unfinished.
func TestTwelveNodesFormFourTeams(t *testing.T) {
	need.FullSpeed(t)
	for name, afterJoin := range map[string]func(*clustertest.Cluster){
		"at once":          func(*clustertest.Cluster) {},
		"during the moves": func(*clustertest.Cluster) { <-time.After(300 * time.Millisecond) },
		"after the moves":  (*clustertest.Cluster).WaitHealthy,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, clustertest.Config{
					Cluster: clusterkit.Config{PartitionCount: 128},
					Zones:   []string{"a", "b", "c"},
					Prepare: copySlowly,
				})
				c.WaitHealthy()
				for i := 4; i <= 12; i++ {
					c.Add(fmt.Sprint("node-", i))
					afterJoin(c)
				}
				wantTeams(t, c, 4)

				c.Kill("node-5")
				<-time.After(2 * clustertest.ReReplicationDelay)
				c.Restart("node-5")
				wantTeams(t, c, 4)
			})
		})
	}
}
