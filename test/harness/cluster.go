// Package harness starts clusters of real kvnode processes for tests, and talks to them. The
// packages e2e, browser, backlogs, filefaults and kubernetes share it.
package harness

import (
	"context"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
)

// Within returns a context with a timeout for the test.
func Within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// NodesDir returns a directory for the data of nodes. With the tag compat, it is in memory.
var NodesDir = testing.TB.TempDir

// NewCluster prepares a cluster that is removed when the test ends. If the test
// fails, it prints the last log lines of the nodes.
func NewCluster(t *testing.T, nodes int, env ...string) *localcluster.Cluster {
	t.Helper()
	c, err := localcluster.New(localcluster.Options{Binary: gobuild.Program(t, "cmd/kvnode"), Nodes: nodes, Dir: NodesDir(t), Env: env})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Close()
		LogIfFailed(t, c)
	})
	return c
}

// LogIfFailed prints the last log lines of the nodes if the test has failed.
func LogIfFailed(t *testing.T, c *localcluster.Cluster) {
	if t.Failed() {
		for _, n := range c.Nodes() {
			t.Logf("the end of the log of %s:\n%s", n.ID, n.LogTail())
		}
	}
}

// StartCluster starts a cluster and waits until it is in sync.
func StartCluster(t *testing.T, ctx context.Context, nodes int, env ...string) *localcluster.Cluster {
	t.Helper()
	c := NewCluster(t, nodes, env...)
	for _, n := range c.Nodes() {
		must(t, "start", n.Start(ctx))
	}
	must(t, "wait", c.WaitInSync(ctx))
	return c
}

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// WaitBalanced waits until all copies and primaries are on their planned nodes.
func WaitBalanced(t *testing.T, ctx context.Context, c *localcluster.Cluster) {
	t.Helper()
	Ctl(t, ctx, c, "cluster", "wait", "--for", "balanced")
	Ctl(t, ctx, c, "cluster", "wait", "--for", "healthy")
}

// Join adds a node to the cluster, and returns its index.
func Join(t *testing.T, ctx context.Context, c *localcluster.Cluster) int {
	t.Helper()
	i, err := c.Add()
	must(t, "add a node", err)
	must(t, "start", c.Restart(ctx, i))
	must(t, "wait", c.WaitReady(ctx))
	return i
}
