package replica_test

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// A primary gets no responses from its replicas, although all sessions are
// open. It transfers its role to one of them, and no acknowledged write is
// lost.
func TestPrimaryThatHearsNobodyAbdicates(t *testing.T) {
	short.Skip(t)
	c := newControl(1, "a", "b", "c")
	nodes := startAll(t, c, "a", "b", "c")
	nodes["a"].set("key", "1")
	nodes["a"].deafen()
	c.waitFor(t, "another is the primary", func(m *clusterkit.Map) bool { return m.Partitions[0].Primary != "a" })
	nodes["b"].set("key", "2")
	nodes["c"].want("key", "2")
	nodes["a"].want("key", "2") // this request is forwarded to the primary
	m, _ := c.current()
	for _, member := range m.Partitions[0].InSync {
		if member.Node == "a" {
			t.Errorf("in-sync are %v, and a acknowledges nothing", m.Partitions[0].InSync)
		}
	}
}
