package transfer

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// unfinishedTransactions collects the transaction records of quarantined replicas. A transaction may have
// committed in one replica, while another still lacks its writes.
type unfinishedTransactions struct {
	// intents is indexed by the ID of a replica.
	intents map[string][]api.QuarantinedIntent
	staged  map[slotID][]api.StagedWrites
	decided map[intentID][]api.Change
}

type slotID struct {
	replica string
	slot    int
}

type intentID struct {
	partition int
	position  api.LogPosition
}

func newUnfinishedTransactions() *unfinishedTransactions {
	return &unfinishedTransactions{
		intents: map[string][]api.QuarantinedIntent{},
		staged:  map[slotID][]api.StagedWrites{},
		decided: map[intentID][]api.Change{},
	}
}

func (t *unfinishedTransactions) add(r api.QuarantinedReplica, page api.QuarantinePage) {
	t.intents[r.ID] = append(t.intents[r.ID], page.Intents...)
	for _, writes := range page.Staged {
		id := slotID{r.ID, writes.Slot}
		t.staged[id] = append(t.staged[id], writes)
	}
	for _, writes := range page.Decided {
		t.decided[intentID{writes.Partition, writes.Intent}] = writes.Changes
	}
}

// committedWrites returns the writes that a replica has not applied yet, in their order.
func (t *unfinishedTransactions) committedWrites(r api.QuarantinedReplica) (changes []api.Change) {
	for _, intent := range t.intents[r.ID] {
		if !t.hasCommitted(r, intent) {
			continue
		}
		changes = append(changes, t.decided[intentID{r.Partition, intent.Position}]...)

		staged := t.staged[slotID{r.ID, intent.Slot}]
		slices.SortFunc(staged, func(a, b api.StagedWrites) int { return cmp.Compare(a.Index, b.Index) })
		for _, writes := range staged {
			changes = append(changes, writes.Changes...)
		}
	}
	return changes
}

// undecided counts the transactions of a replica whose outcome no exported replica shows.
func (t *unfinishedTransactions) undecided(r api.QuarantinedReplica) (count int) {
	for _, intent := range t.intents[r.ID] {
		if !t.hasCommitted(r, intent) {
			count++
		}
	}
	return count
}

// hasCommitted reports whether a replica has the decision, or the first staged writes are already applied.
func (t *unfinishedTransactions) hasCommitted(r api.QuarantinedReplica, intent api.QuarantinedIntent) bool {
	_, hasDecision := t.decided[intentID{r.Partition, intent.Position}]
	staged := t.staged[slotID{r.ID, intent.Slot}]
	isFirst := func(writes api.StagedWrites) bool { return writes.Index == 0 }
	return hasDecision || len(staged) > 0 && !slices.ContainsFunc(staged, isFirst)
}
