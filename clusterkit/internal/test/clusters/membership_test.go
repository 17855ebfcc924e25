package clusters_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// fourNodes configures four nodes with three copies of each partition.
func fourNodes() clustertest.Config {
	config := fewPartitions()
	config.Nodes = 4
	return config
}

func TestDecommissionEmptiesAndRemovesANode(t *testing.T) {
	inCluster(t, fourNodes(), func(t *testing.T, c *clustertest.Cluster) {
		ctx, cancel := context.WithTimeout(t.Context(), await.Timeout)
		defer cancel()
		victim := otherThan(c, c.Leader())
		via := c.Node(otherThan(c, victim))
		if err := via.Remove(ctx, victim); !errors.Is(err, clusterkit.ErrRefused) {
			t.Fatalf("a node with copies was removed: %v", err)
		}
		if err := via.Decommission(ctx, victim); err != nil {
			t.Fatal(err)
		}
		gone := c.Node(victim)
		was := gone.Self().RaftID
		waitDone(c, gone)
		if err := gone.Err(); !errors.Is(err, clusterkit.ErrJoinRefused) || !errors.Is(err, clusterkit.ErrLeft) {
			t.Errorf("the removed node ended with %v", err)
		}
		if text := gone.Err().Error(); !strings.HasPrefix(text, "this node has left the cluster: ") || strings.Contains(text, "refused") {
			t.Errorf("the removal reads like a failure: %s", text)
		}
		c.Stop(victim)
		waitSettled(c, 3)
		c.Eventually("removal of the voter", func() bool { return len(votersSeenBy(t, c, c.Leader())) == 3 })
		if err := via.Decommission(ctx, c.Leader()); !errors.Is(err, clusterkit.ErrRefused) {
			t.Errorf("three nodes are decommissioned to two: %v", err)
		}

		// Another node joins under the same ID. Commands for the first node must
		// not affect it.
		c.Wipe(victim)
		c.Restart(victim)
		c.WaitReady(victim)
		waitSettled(c, 3)
		for order, do := range map[string]func(context.Context, string) error{
			"decommission": via.Decommission, "drain": via.Drain, "remove": via.Remove,
		} {
			if err := do(ctx, was); err != nil && (order != "drain" || !errors.Is(err, clusterkit.ErrStale)) {
				t.Errorf("a late %s: %v", order, err)
			} else if err == nil && order == "drain" {
				t.Error("a node that is gone was drained")
			}
		}
		if n := via.Map().Node(victim); n == nil || n.Draining {
			t.Errorf("a late order hit %+v", n)
		}
		if err := via.Drain(ctx, victim); err != nil {
			t.Fatal(err)
		}
		c.Eventually("drain of the new node", func() bool { return via.Map().Node(victim).Draining })
	})
}

func TestTheLeaderLeaves(t *testing.T) {
	inCluster(t, fourNodes(), func(t *testing.T, c *clustertest.Cluster) {
		ctx, cancel := context.WithTimeout(t.Context(), await.Timeout)
		defer cancel()
		leader := c.Leader()
		if err := c.Node(leader).Leave(ctx); err != nil {
			t.Fatal(err)
		}
		c.Stop(leader)
		waitSettled(c, 3)
		c.Eventually("removal of the voter", func() bool { return len(votersSeenBy(t, c, c.Leader())) == 3 })
		c.WaitFor("removal from the map", func(m *clusterkit.Map) bool { return m.Node(leader) == nil })
	})
}

func TestMetadataAndServicesReachEveryNode(t *testing.T) {
	config := fewPartitions()
	config.Options = func(o *clusterkit.Options) { o.Services = map[string]string{"grpc": ":9090"} }
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		if err := c.Node("node-3").SetMetadata(t.Context(), "schema", "2"); err != nil {
			t.Fatal(err)
		}
		c.Eventually("metadata", func() bool {
			for _, ck := range c.Nodes() {
				m := ck.Map()
				if m.Metadata["schema"] != "2" || m.Node("node-2").Services["grpc"] != "node-2:9090" {
					return false
				}
			}
			return true
		})
		if err := c.Node("node-2").DeleteMetadata(t.Context(), "schema"); err != nil {
			t.Fatal(err)
		}
		c.Eventually("deletion", func() bool { return len(c.Node("node-1").Map().Metadata) == 0 })
	})
}

// TestEveryNodeMayPrepareItsStop calls PrepareStop on the leader, and on
// followers, which send the request to the leader.
func TestEveryNodeMayPrepareItsStop(t *testing.T) {
	inManagedCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
		for _, id := range three {
			if err := c.Node(id).PrepareStop(t.Context()); err != nil {
				t.Errorf("%s: %v", id, err)
			}
		}
		c.Eventually("three nodes that are about to stop", func() bool {
			m := c.Node("node-1").Map()
			return !slices.ContainsFunc(m.Nodes, func(n clusterkit.Node) bool { return !n.Stopping })
		})
	})
}
