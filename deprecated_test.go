package clusterkit_test

import (
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

func TestCopyAnewRebuildsAReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, clustertest.Config{Cluster: clusterkit.Config{PartitionCount: 1}})
		c.WaitHealthy()
		ck, p := clusterkit.Wrap(c.Node("node-1")), &c.Map().Partitions[0]
		damaged, _ := c.Map().CurrentMember(p, ck.GetReplicas(p)[0].ID)
		//nolint:staticcheck // The deprecated names are the subject of this test.
		if err := ck.CopyAnew(t.Context(), clusterkit.CopyAnewRequest{Epoch: p.Epoch, Member: damaged}); err != nil {
			t.Fatal(err)
		}
		c.WaitFor("a new copy on "+damaged.Node, func(m *clusterkit.Map) bool {
			rebuilt, ok := m.CurrentMember(&m.Partitions[0], damaged.Node)
			return ok && rebuilt != damaged && m.Partitions[0].IsInSync(rebuilt)
		})
	})
}
