package storetest

import (
	"context"
	"fmt"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// Context returns a context that ends with the test, or after [await.Timeout].
func Context(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), await.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// WaitFor waits until the map satisfies the condition.
func (c *Control) WaitFor(t testing.TB, what string, ok func(*clusterkit.Map) bool) {
	t.Helper()
	await.NoError(t, what, func() error {
		m, _ := c.Current()
		if !ok(m) {
			return fmt.Errorf("the partitions are %+v", m.Partitions)
		}
		return nil
	})
}

// WaitInSync waits until every partition has n members in sync.
func (c *Control) WaitInSync(t testing.TB, n int) {
	t.Helper()
	c.WaitFor(t, fmt.Sprintf("%d members of each partition are in-sync", n), func(m *clusterkit.Map) bool {
		for _, p := range m.Partitions {
			if len(p.InSync) != n {
				return false
			}
		}
		return true
	})
}

// WaitRebuilt waits until the copy on a node has been assigned again and is in
// sync.
func (c *Control) WaitRebuilt(t *testing.T, id string) {
	t.Helper()
	c.WaitFor(t, "the copy on "+id+" is made anew", func(m *clusterkit.Map) bool {
		member, ok := m.Partitions[0].MemberOf(id)
		return ok && member.Incarnation > 1 && m.Partitions[0].IsInSync(member)
	})
}

// WaitRepaired waits until the node has scrubbed its data, and knows of no corruption.
func (p *Node) WaitRepaired() {
	p.T.Helper()
	await.True(p.T, "the replicas on "+p.ID+" are intact", func() bool {
		return p.Scrubbed() && len(p.Core.Replicas.Storage().DamagedPartitions()) == 0
	})
}
