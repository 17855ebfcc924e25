package replica_test

import (
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// A primary gets no responses from its replicas, although all sessions are
// open. It transfers its role to one of them, and no acknowledged write is
// lost.
func TestPrimaryThatHearsNobodyAbdicates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["a"].Set("key", "1")
		nodes["a"].Deafen()
		c.WaitFor(t, "another is the primary", func(m *clusterkit.Map) bool { return m.Partitions[0].Primary != "a" })
		nodes["b"].Set("key", "2")
		nodes["c"].Want("key", "2")
		nodes["a"].Want("key", "2") // this request is forwarded to the primary
		m, _ := c.Current()
		for _, member := range m.Partitions[0].InSync {
			if member.Node == "a" {
				t.Errorf("in-sync are %v, and a acknowledges nothing", m.Partitions[0].InSync)
			}
		}
	})
}
