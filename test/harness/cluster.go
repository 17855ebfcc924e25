package harness

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/faults/driver"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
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

// New prepares a cluster that is removed when the test ends. If the test fails, it prints the
// last log lines of the nodes. By default, the nodes run the kvnode of this tree in [NodesDir].
func New(t *testing.T, o localcluster.Options) *localcluster.Cluster {
	t.Helper()
	c, err := localcluster.New(withDefaults(t, o))
	must(t, "prepare the cluster", err)
	closeWithTest(t, c)
	return c
}

// Start is like [New], and starts the nodes. It does not wait until they are ready.
func Start(t *testing.T, ctx context.Context, o localcluster.Options) *localcluster.Cluster {
	t.Helper()
	c, err := localcluster.Start(ctx, withDefaults(t, o))
	must(t, "start the cluster", err)
	closeWithTest(t, c)
	return c
}

func withDefaults(t *testing.T, o localcluster.Options) localcluster.Options {
	t.Helper()
	need.Met(t, o.Lacks(t.Context()))
	if o.Binary == "" {
		o.Binary = Program(t, "kvnode")
	}
	if o.Dir == "" {
		o.Dir = NodesDir(t)
	}
	o.Env = slices.Concat(o.Env, Env)
	return o
}

func closeWithTest(t *testing.T, c *localcluster.Cluster) {
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			t.Errorf("remove the cluster: %v", err)
		}
		LogIfFailed(t, c)
	})
}

// NewCluster is [New] for a number of nodes with some settings.
func NewCluster(t *testing.T, nodes int, env ...string) *localcluster.Cluster {
	t.Helper()
	return New(t, localcluster.Options{Nodes: nodes, Env: env})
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
	c := Start(t, ctx, localcluster.Options{Nodes: nodes, Env: env})
	must(t, "wait", c.WaitInSync(ctx))
	return c
}

// StartFaultable starts a cluster with the driver of the load tester, which can inject all its faults.
// It is removed like that of [New].
func StartFaultable(t *testing.T, ctx context.Context, o localcluster.Options) *driver.Real {
	t.Helper()
	o.Dir = t.TempDir()
	d, err := driver.Start(ctx, withDefaults(t, o))
	must(t, "start the cluster", err)
	closeWithTest(t, d.Cluster())
	return d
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
	i, err := c.Join(ctx)
	must(t, "add a node", err)
	must(t, "wait", c.WaitReady(ctx))
	return i
}
