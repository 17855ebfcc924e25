package browser

import (
	"context"
	"fmt"
	"testing"
)

// tellsARebalanceFromTrouble gives the page the states of a partition that gets a replica on node b.
func tellsARebalanceFromTrouble(t *testing.T, page context.Context) {
	t.Helper()
	modules(t, page, "cluster/state")
	const verdict = `((inSync, warnings) => {
		const { understand, summary } = modules["cluster/state"]
		const members = [{ node: "a" }, { node: "b" }]
		const state = understand({
			cluster: { leader: "a", config: { replication_factor: 2 }, nodes: [{ id: "a", alive: true }, { id: "b", alive: true }] },
			partitions: { partitions: [{ id: "p", primary: "a", members, in_sync: members.slice(0, inSync), desired: ["b", "a"] }] },
			states: { partitions: [] },
			copies: [],
		})
		const { bad, text } = summary(state, [], warnings)
		return (bad ? "bad: " : "good: ") + text
	})(%s)`
	const stuck = `[{ node: "b", message: "1 migration to b is stuck. p: no space" }]`
	for arguments, want := range map[string]string{
		"2, []":       "good: Healthy: 1 partition available and fully replicated; rebalancing 1 of them",
		"1, []":       "good: Rebalancing: 1 partition is under-replicated until the new replicas are in sync",
		"1, " + stuck: "bad: 1 migration to b is stuck; 1 partition is under-replicated",
	} {
		if got := evaluate[string](t, page, fmt.Sprintf(verdict, arguments)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
