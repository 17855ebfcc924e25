package copier_test

import (
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

func TestAPauseDoesNotStopTheReplacementOfARemovedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, clustertest.Config{Cluster: clusterkit.Config{PartitionCount: 2}}, nil)
		w.fill(10, 10)
		ck := w.Node("node-1")
		w.must(ck.PauseMoves(t.Context()))
		w.Kill("node-3")
		w.Eventually("the removal", func() bool { return ck.Remove(t.Context(), "node-3") == nil })
		w.Add("node-4")
		w.WaitFor("the repair", func(m *clusterkit.Map) bool {
			return m.Node("node-4") != nil && m.Health().Status == clusterkit.Healthy
		})
	})
}
