package clusters_test

import (
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// TestADeadNodeKeepsItsPlaceForTheDelay kills one of four nodes, which returns
// within the delay. Then it kills the node again, permanently.
func TestADeadNodeKeepsItsPlaceForTheDelay(t *testing.T) {
	need.Time(t)
	const delay = time.Minute
	config := clustertest.Config{
		Cluster: fourPartitions,
		Nodes:   4, Timeout: 3 * delay,
		Options: func(o *clusterkit.Options) { o.ReReplicationDelay = delay },
	}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		const dead = "node-4"
		before := c.Map()
		samePlan := func(when string) {
			for i, p := range c.Map().Partitions {
				if !slices.Equal(p.Desired, before.Partitions[i].Desired) {
					t.Errorf("%s: %s is to be on %v, it was on %v", when, p.ID, p.Desired, before.Partitions[i].Desired)
				}
			}
		}
		gone := func(m *clusterkit.Map) bool { return !m.Node(dead).Alive }
		moved := func(m *clusterkit.Map) bool {
			return !slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool { return slices.Contains(p.Desired, dead) })
		}

		c.Kill(dead)
		c.WaitFor("end of the session", gone)
		time.Sleep(delay / 2)
		samePlan("in half of the delay")
		c.Restart(dead)
		c.WaitHealthy()
		samePlan("after the return")

		killed := time.Now()
		c.Kill(dead)
		c.WaitFor("another plan", moved)
		if after := time.Since(killed); after < delay {
			t.Errorf("planned anew after %s", after)
		}
		c.WaitHealthy()
		for _, p := range c.Map().Partitions {
			if len(p.InSync) != 3 || slices.Contains(Nodes(p.InSync), dead) {
				t.Errorf("%s is on %v", p.ID, Nodes(p.InSync))
			}
		}
	})
}

// Each outage is much shorter than the delay. A program that panics may still stop its node cleanly.
func TestACrashLoopDoesNotPostponeReReplication(t *testing.T) {
	for name, end := range map[string]func(*clustertest.Cluster, string){"kill": (*clustertest.Cluster).Kill, "stop": (*clustertest.Cluster).Stop} {
		t.Run(name, func(t *testing.T) {
			config := clustertest.Config{
				Cluster: fourPartitions,
				Nodes:   4, Timeout: time.Minute,
				Options: func(o *clusterkit.Options) { o.ReReplicationDelay = 10 * time.Second },
			}
			inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
				const looping = "node-4"
				isPlanned := func(p clusterkit.Partition) bool { return slices.Contains(p.Desired, looping) }
				for round := range 8 {
					end(c, looping)
					<-time.After(4 * time.Second)
					c.Restart(looping)
					<-time.After(2 * time.Second)
					if round >= 5 && slices.ContainsFunc(c.Node("node-1").Map().Partitions, isPlanned) {
						t.Fatalf("the plan still counts on %s after %d outages", looping, round+1)
					}
				}
				c.WaitFor("its return to the plan", func(m *clusterkit.Map) bool { return slices.ContainsFunc(m.Partitions, isPlanned) })
				c.WaitHealthy()
			})
		})
	}
}
