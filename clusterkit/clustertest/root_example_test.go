package clustertest_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// job is an application that imports only the root package. It runs on the primary.
type job struct{ node atomic.Value }

func (j *job) attach(ck *clusterkit.ClusterKit) {
	ck.WhilePrimary(func(ctx context.Context, _ *clusterkit.Partition) {
		j.node.Store(ck.GetMyNodeID())
		<-ctx.Done()
	})
}

func (j *job) runsOn(ck *clusterkit.ClusterKit) bool {
	return ck != nil && j.node.Load() == ck.GetMyNodeID()
}

func testJobFailsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j job
		c := clustertest.New(t, clustertest.Config{
			Cluster: clusterkit.Config{PartitionCount: 1},
			Prepare: j.attach,
		})
		c.WaitHealthy()
		killed := c.WaitPrimary("job")
		c.Kill(killed)
		if j.runsOn(c.Node(killed)) {
			t.Error("the job runs on a node that is down")
		}
		next := c.Node(c.WaitPrimary("job"))
		c.Eventually("the job to move", func() bool { return j.runsOn(next) })
	})
}

// An application that uses the ClusterKit of the root package loses its primary.
func ExampleRoot() {
	var t *testing.T // the T of your test
	testJobFailsOver(t)
}
