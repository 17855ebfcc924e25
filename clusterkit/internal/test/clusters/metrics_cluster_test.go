package clusters_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/apitest"
)

func TestMetricsOfACluster(t *testing.T) {
	inCluster(t, clustertest.Config{}, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Leader()
		witness := otherThan(c, c.Leader())
		metrics := c.Node(witness).Options().Gatherer
		lost := len(slices.DeleteFunc(slices.Clone(c.Node(witness).Map().Partitions), func(p clusterkit.Partition) bool { return p.Primary != leader }))
		want := func(metric string, value float64) {
			t.Helper()
			c.Eventually(metric, func() bool { return apitest.MetricSamples(t, metrics)[metric] == value })
		}
		want("clusterkit_cluster_info{clusterkit_cluster=clusterkit/"+c.Node(leader).Map().ClusterUUID[:8]+"}", 1)
		want("clusterkit_nodes{state=alive}", 3)
		want("clusterkit_cluster_partitions{condition=unavailable}", 0)
		want("clusterkit_lease_held{}", 1)
		want("clusterkit_raft_servers{suffrage=voter}", 3)
		want("clusterkit_primary_changes_total{cause=failover}", 0)
		want("clusterkit_moves{kind=copy,state=waiting}", 0)
		if left := apitest.MetricSamples(t, metrics)["clusterkit_lease_remaining_seconds{}"]; left <= 0 || left > clusterkit.DefaultLeaseDuration.Seconds() {
			t.Errorf("the lease lasts %v s", left)
		}
		if changes := apitest.MetricSamples(t, metrics)["clusterkit_map_changes_total{}"]; changes == 0 {
			t.Error("no change of the map was counted")
		}
		c.Kill(leader)
		want("clusterkit_nodes{state=dead}", 1)
		want("clusterkit_primary_changes_total{cause=failover}", float64(lost))
		want("clusterkit_cluster_partitions{condition=under_replicated}", 16)
		want("clusterkit_cluster_partitions{condition=without_primary}", 0)
		if err := c.Node(witness).PauseMoves(t.Context()); err != nil {
			t.Fatal(err)
		}
		want("clusterkit_moves_paused{}", 1)
		if got := ask(t, c, witness, "/metrics"); got.Status != 200 || !strings.HasPrefix(got.Header.Get("Content-Type"), "text/plain") {
			t.Errorf("/metrics: %d %v", got.Status, got.Header)
		}
		for _, id := range three {
			if id != leader {
				c.Stop(id)
			}
		}
	})
}

// TestMetricsOfHooks uses a hook that fails. Both the metrics and the health of
// its node must report it.
func TestMetricsOfHooks(t *testing.T) {
	config := clustertest.Config{Nodes: 1, Cluster: clusterkit.Config{ReplicationFactor: 2, PartitionCount: 4}}
	registry := prometheus.NewRegistry()
	config.Options = func(o *clusterkit.Options) {
		if o.NodeID == "node-2" {
			o.Registerer = registry
		}
	}
	config.Prepare = func(ck *clusterkit.ClusterKit) {
		ck.HandlePartitionChange(func(_ context.Context, change clusterkit.PartitionChange) error {
			if ck.GetMyNodeID() == "node-2" && change.CopyTo.ID == "node-2" {
				return errors.New("the disk is full")
			}
			return nil
		})
	}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		c.Add("node-2")
		c.Eventually("four copies that fail", func() bool { return apitest.MetricSamples(t, registry)["clusterkit_hook_copies{phase=failed}"] == 4 })
		c.Eventually("the reason", func() bool {
			copies := ask(t, c, "node-2", "/health/detailed").Body["copies"].([]any)
			failed := slices.ContainsFunc(copies, func(one any) bool { return one.(map[string]any)["error"] == "the disk is full" })
			return len(copies) == 4 && failed
		})
	})
}
