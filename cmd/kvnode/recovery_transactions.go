package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

// transactions lists the transactions whose decision is lost, with their keys on this node.
func (r recoveryReport) transactions() string {
	if r.IntentsErr != nil {
		return fmt.Sprintf("\nWARNING: some transactions may end half applied, and this node cannot list them: %v\n", r.IntentsErr)
	}
	lost := map[string][]kvstore.Intent{}
	for _, i := range r.Intents {
		if r.lacksDecision(i) {
			lost[i.Transaction] = append(lost[i.Transaction], i)
		}
	}
	if len(lost) == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\nTransactions whose decision is lost: %d. After the start, these keys become free WITHOUT the writes of their transaction.\n", len(lost))
	b.WriteString("A transaction that had committed is then half applied, because other partitions may have its writes. Check the keys.\n")
	if len(r.Survivors) > 1 {
		b.WriteString("The other survivors list their own keys. A transaction still completes if the copy of one has its decision.\n")
	}
	for _, id := range slices.Sorted(maps.Keys(lost)) {
		home := lost[id][0].Home
		fmt.Fprintf(&b, "  transaction %s, decided in %s (copy: %s)\n", id, r.Partitions[home].ID, verdicts[r.loss(home)].copy)
		for _, i := range lost[id] {
			for _, key := range i.Keys {
				fmt.Fprintf(&b, "    %s  %q\n", r.Partitions[i.Partition].ID, key) // a key must not control the terminal
			}
		}
	}
	return b.String()
}

// lacksDecision reports whether an intent may be released although its transaction has committed.
func (r recoveryReport) lacksDecision(i kvstore.Intent) bool {
	continues := func(partition int) bool {
		return partition < len(r.Partitions) && slices.Contains(r.Partitions[partition].Nodes, r.NodeID)
	}
	behind := func(partition int) bool {
		return r.loss(partition) == clusterkit.LossLikely || r.loss(partition) == clusterkit.LossTotal
	}
	switch {
	case !continues(i.Partition) || i.Home >= len(r.Partitions):
		return false
	case i.Decided && continues(i.Home) && (!behind(i.Home) || len(r.Partitions[i.Home].Nodes) == 1):
		return false
	default:
		// A home deletes its decision when the in-sync copies have the writes, so a copy that was
		// behind may never get them.
		return behind(i.Home) || behind(i.Partition)
	}
}
