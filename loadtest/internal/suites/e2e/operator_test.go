package e2e

import (
	"context"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/suites/harness"
)

// balanced waits until all copies and primaries are on their planned nodes.
func balanced(t *testing.T, ctx context.Context, c *localcluster.Cluster) {
	t.Helper()
	harness.Ctl(t, ctx, c, "cluster", "wait", "--for", "balanced")
	harness.Ctl(t, ctx, c, "cluster", "wait", "--for", "healthy")
}

// copiesOf returns the partitions on each node.
func copiesOf(s *client.Status) map[string][]string {
	copies := make(map[string][]string)
	for _, n := range s.Nodes {
		copies[n.ID] = nil
	}
	for _, p := range s.Partitions {
		for _, m := range p.Members {
			copies[m.Node] = append(copies[m.Node], p.ID)
		}
	}
	return copies
}

// join adds a node to the cluster.
func join(t *testing.T, ctx context.Context, c *localcluster.Cluster) int {
	t.Helper()
	i, err := c.Add()
	must(t, "add a node", err)
	must(t, "start", c.Restart(ctx, i))
	must(t, "wait", c.WaitReady(ctx))
	return i
}
