package clusters_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// volumes lets nodes start with an empty directory in the place of their own.
type volumes struct{ unmounted string }

func (v *volumes) options(o *clusterkit.Options) {
	if o.NodeID == v.unmounted {
		o.DataDir += "-mount-point"
	}
}

// startUnmounted restarts a node without its volume, and kills it when Raft has forgotten the volume.
func (v *volumes) startUnmounted(c *clustertest.Cluster, id string) {
	c.Kill(id)
	c.WaitFor("the end of the session", func(m *clusterkit.Map) bool { return !m.Node(id).Alive })
	v.unmounted = id
	c.Restart(id)
	c.WaitReady()
	<-time.After(10 * time.Second) // in which partitions can move
	v.unmounted = ""
	c.Kill(id)
}

func TestNodeRejoinsAfterAStartWithoutItsVolume(t *testing.T) {
	need.Time(t)
	for _, joinAddr := range []string{"with JoinAddr", "without JoinAddr"} {
		t.Run(joinAddr, func(t *testing.T) {
			var v volumes
			options := func(o *clusterkit.Options) {
				v.options(o)
				if joinAddr == "without JoinAddr" && v.unmounted == "" && o.NodeID == "node-1" {
					o.JoinAddr = ""
				}
			}
			inCluster(t, clustertest.Config{Cluster: fourPartitions, Options: options}, func(t *testing.T, c *clustertest.Cluster) {
				store := c.Node("node-1").StoreID()
				v.startUnmounted(c, "node-1")
				c.Restart("node-1")
				c.WaitReady()
				c.WaitHealthy()
				if got := c.Map().Node("node-1").Store; got != store {
					t.Errorf("node-1 has the store %s, want %s", got, store)
				}
				c.Kill("node-2")
				expectLeader(t, c, "node-1")
			})
		})
	}
}

func TestOnlyCopiesReturnWithTheVolume(t *testing.T) {
	var v volumes
	config := withOneCopy(3)
	config.Cluster.PartitionCount = 16
	config.Options = v.options
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		v.startUnmounted(c, "node-2")
		if !slices.ContainsFunc(c.Map().Partitions, func(p clusterkit.Partition) bool { return p.Primary == "" }) {
			t.Fatal("no partition waits for the volume")
		}
		c.Restart("node-2")
		c.WaitHealthy()
	})
}

func TestVolumeRejoinsAfterItsStandInWasRemoved(t *testing.T) {
	need.Time(t)
	var v volumes
	inCluster(t, clustertest.Config{Cluster: fourPartitions, Nodes: 4, Options: v.options}, func(t *testing.T, c *clustertest.Cluster) {
		v.startUnmounted(c, "node-2")
		c.Eventually("the removal", func() bool { return c.Node("node-1").Remove(t.Context(), "node-2") == nil })
		c.Restart("node-2")
		c.WaitReady()
		c.WaitHealthy()
	})
}

func TestReplacedNodeEndsWhileItsReplacementRuns(t *testing.T) {
	options := func(o *clusterkit.Options) {
		if o.NodeID == "spare" {
			o.NodeID = "node-2"
		}
	}
	inCluster(t, clustertest.Config{Cluster: fourPartitions, Options: options}, func(t *testing.T, c *clustertest.Cluster) {
		replaced := c.Node("node-2").Self().RaftID
		c.Kill("node-2")
		spare := c.Add("spare")
		succeeds(t, spare.Ready(t.Context()))
		c.Eventually("the vote of the replacement", func() bool { return !inside(c.Node("node-1")).HasServer(replaced) })
		old := c.Restart("node-2")
		c.Eventually("the end of the old node", func() bool { return old.Err() != nil })
		if err := old.Err(); !errors.Is(err, clusterkit.ErrJoinRefused) || !strings.Contains(err.Error(), "spare:9001") || !strings.Contains(err.Error(), "stop that node") {
			t.Errorf("the old node has ended with %v", err)
		}
		if !spare.HoldsLease() {
			t.Error("the replacement has lost its lease")
		}
	})
}
