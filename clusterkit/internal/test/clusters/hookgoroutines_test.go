package clusters_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/apitest"
)

// withHookOnSecondNode runs a test for each kind of hook. node-2 has just been added, and calls
// the hook for its two copies.
func withHookOnSecondNode(t *testing.T, hook func(t *testing.T, ck *clusterkit.ClusterKit), test func(t *testing.T, c *clustertest.Cluster, metrics *prometheus.Registry)) {
	for _, kind := range []string{"OnPartitionChange", "HandlePartitionChange"} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				registry := prometheus.NewRegistry()
				config := clustertest.Config{Nodes: 1, Cluster: clusterkit.Config{ReplicationFactor: 2, PartitionCount: 2}}
				config.Options = func(o *clusterkit.Options) {
					if o.NodeID == "node-2" {
						o.Registerer = registry
					}
				}
				config.Prepare = func(ck *clusterkit.ClusterKit) {
					switch {
					case ck.GetMyNodeID() != "node-2":
					case kind == "OnPartitionChange":
						ck.OnPartitionChange(func(string, *clusterkit.Node, *clusterkit.Node) { hook(t, ck) })
					default:
						ck.HandlePartitionChange(func(context.Context, clusterkit.PartitionChange) error {
							hook(t, ck)
							return nil
						})
					}
				}
				c := clustertest.New(t, config)
				c.Add("node-2")
				test(t, c, registry)
			})
		})
	}
}

func copiedToSecondNode(m *clusterkit.Map) bool {
	return !slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool { return len(p.InSync) < 2 })
}

type noDatabase struct{ driver.Connector }

func collectGarbage(end <-chan struct{}) { <-end }

func TestHookThatOpensADatabaseCompletes(t *testing.T) {
	hook := func(t *testing.T, ck *clusterkit.ClusterKit) {
		db := sql.OpenDB(noDatabase{})
		t.Cleanup(func() { _ = db.Close() })
		ck.Detach(func() { go collectGarbage(ck.Done()) })
	}
	withHookOnSecondNode(t, hook, func(_ *testing.T, c *clustertest.Cluster, _ *prometheus.Registry) {
		c.WaitFor("the copies", copiedToSecondNode)
	})
}

func TestCopyThatWaitsNamesTheGoroutineAndTheFix(t *testing.T) {
	const goroutine = "github.com/skshohagmiah/clusterkit/clusterkit/internal/test/clusters_test.collectGarbage"
	var end chan struct{}
	hook := func(*testing.T, *clusterkit.ClusterKit) { go collectGarbage(end) }
	withHookOnSecondNode(t, hook, func(t *testing.T, c *clustertest.Cluster, metrics *prometheus.Registry) {
		end = make(chan struct{})
		node := c.Node("node-2")
		helps := func(text string) bool { return strings.Contains(text, goroutine) && strings.Contains(text, "Detach") }
		c.Eventually("the reason of the move", func() bool {
			return slices.ContainsFunc(node.Moves(), func(m clusterkit.Move) bool { return helps(m.Waiting) })
		})
		c.Eventually("one warning for both copies", func() bool {
			warnings := fmt.Sprint(ask(t, c, "node-2", "/health/detailed").Body["warnings"])
			return helps(warnings) && strings.Contains(warnings, "partition-0, partition-1")
		})
		metric := "clusterkit_hook_goroutine_wait_seconds{goroutine=" + goroutine + ",partition=partition-1}"
		if got := apitest.MetricSamples(t, metrics)[metric]; got < 10 {
			t.Errorf("%s is %v", metric, got)
		}
		if node.IsComplete(&c.Map().Partitions[0], "node-2") {
			t.Error("the copy is complete while its goroutine runs")
		}

		close(end)
		c.WaitFor("the copies", copiedToSecondNode)
		if _, stays := apitest.MetricSamples(t, metrics)[metric]; stays || slices.ContainsFunc(node.Warnings(), helps) {
			t.Errorf("the wait is still reported: %v", node.Warnings())
		}
	})
}
