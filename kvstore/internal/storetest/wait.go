package storetest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// Timeout is how long a test waits for something that must happen.
const Timeout = time.Minute

// Context returns a context that ends with the test, or after [Timeout].
func Context(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Timeout)
	t.Cleanup(cancel)
	return ctx
}

// Eventually polls a condition that another goroutine will make true.
func Eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	deadline := time.After(Timeout)
	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()
	for !condition() {
		select {
		case <-poll.C:
		case <-deadline:
			t.Fatalf("never: %s", what)
		}
	}
}

// WaitFor waits until the map satisfies the condition.
func (c *Control) WaitFor(t testing.TB, what string, ok func(*clusterkit.Map) bool) {
	t.Helper()
	deadline := time.After(Timeout)
	for {
		m, changed := c.Current()
		if ok(m) {
			return
		}
		select {
		case <-changed:
		case <-deadline:
			t.Fatalf("it did not happen that %s: %+v", what, m.Partitions)
		}
	}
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
