//go:build bench

package clusters_test

import (
	"flag"
	"fmt"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

var benchNodes = flag.Int("nodes", 0, "the only size of TestManyNodes")

// TestManyNodes takes the library through a join and several faults, with 256 partitions in three zones. It
// reports the traffic of the pings, and durations in virtual time.
func TestManyNodes(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(7 << 30)) // the Raft logs of 500 nodes take another 9 GiB
	sizes := []int{30, 100}
	if *benchNodes > 0 {
		sizes = []int{*benchNodes}
	}
	for _, nodes := range sizes {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) { inLargeCluster(t, nodes, 256, measureManyNodes) })
	}
}

func measureManyNodes(t *testing.T, c *largeCluster) {
	t.Logf("idle: pings take %.2f MB/s", c.pingRate(3)/1e6)
	// measure reports a fault whose function returns when the cluster serves again.
	measure := func(name string, fault func()) {
		began, before := time.Now(), c.pingBytes.Load()
		fault()
		took := time.Since(began)
		<-time.After(6*time.Second - took)
		onset := float64(c.pingBytes.Load()-before) / time.Since(began).Seconds()
		t.Logf("%s: served after %v; pings take %.2f MB/s at first, then %.2f MB/s", name, took, onset/1e6, c.pingRate(3)/1e6)
	}
	serves := func(failed ...string) func(*clusterkit.Map) bool {
		return func(m *clusterkit.Map) bool { return slices.Equal(down(m), failed) && m.Health().Unavailable == 0 }
	}

	c.Add("node-new")
	took := c.await("the join", time.Minute, func(m *clusterkit.Map) bool { return m.Node("node-new") != nil && isSettled(m) })
	t.Logf("a join: balanced after %v", took)

	leader := c.Leader()
	measure("the leader fails", func() {
		c.PowerOff(leader)
		c.await("the failover", 10*time.Second, serves(leader))
	})
	c.Restart(leader)
	c.awaitRecovery()

	measure("two zones are cut apart", func() { c.cutZones() })
	c.Heal()
	t.Logf("recovered after %v", c.awaitRecovery())

	zone := c.zone("c")
	measure("a zone fails", func() {
		c.PowerOff(zone...)
		c.await("the failover", 10*time.Second, serves(zone...))
	})
}
