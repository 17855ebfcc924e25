package txn

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// ErrChanged is returned by [Table.Read] if a key was written meanwhile.
var ErrChanged = errors.New("a key has changed during the read")

// Read executes a group that does not write, without locks. The result counts if no key of another
// partition has changed from before the evaluation until after it.
//
// It returns one answer for each member. With [ErrChanged], it returns only
// those of the members before the first that has a changed key.
func (t *Table) Read(cluster Cluster, requests *command.Group) ([]command.Answer, error) {
	parts, err := divide(cluster, requests)
	if err != nil {
		return nil, err
	}
	others, local := split(parts, t.partition)
	reads, err := fetchForRead(cluster, others, requests)
	if err != nil {
		return nil, err
	}
	pages := &remotePages{cluster: cluster, errChanged: ErrChanged}
	decide := decideStep(pages, ID{Home: t.partition, Epoch: t.epoch}, requests, local, reads)
	cluster.Do(decide)
	if !decide.answered {
		return nil, decide.Err
	}
	changed, err := changedKeys(cluster, reads)
	if err != nil {
		return nil, err
	}
	if len(decide.writeSets) > 0 { // a value has expired meanwhile, and must be deleted first
		return nil, ErrChanged
	}
	if len(changed) > 0 {
		return decide.answers[:unchangedMembers(requests, changed)], ErrChanged
	}
	return decide.answers, nil
}

// fetchForRead fetches the keys of the parts. It asks a partition again, with the unused budget of
// the others, if its share of the budget was too small.
func fetchForRead(cluster Cluster, parts []part, requests *command.Group) ([]*Step, error) {
	reads := fetchAtOnce(cluster, Read, ID{}, parts, command.MaxAnswerBytes, requests)
	for i, s := range reads {
		if s.Err == nil && s.skipped() {
			reads[i] = fetchStep(Read, ID{}, parts[i], budgetAfter(reads)+s.fetched(), requests)
			cluster.Do(reads[i])
		}
		if err := reads[i].Err; err != nil {
			return nil, err
		}
	}
	return reads, nil
}

// changedKeys fetches the versions of the keys again, and returns the names of those that have changed.
func changedKeys(cluster Cluster, before []*Step) (map[string]bool, error) {
	after := make([]*Step, len(before))
	for i, s := range before {
		states := make([]command.State, len(s.fetch.States))
		for k := range states {
			states[k] = command.State{Key: s.fetch.States[k].Key, Depth: command.Metadata}
		}
		after[i] = newStep(Read, s.Partition, ID{}, states, 0, nil)
	}
	cluster.Do(after...)

	changed := map[string]bool{}
	for i, s := range after {
		if s.Err != nil {
			return nil, s.Err
		}
		for k := range s.fetch.States {
			if !unchanged(&s.fetch.States[k], &before[i].fetch.States[k]) {
				changed[string(s.fetch.States[k].Key[1:])] = true
			}
		}
	}
	return changed, nil
}

func unchanged(a, b *command.State) bool { return a.Version == b.Version && a.Absence == b.Absence }

// unchangedMembers returns the number of members before the first that has a changed key.
func unchangedMembers(requests *command.Group, changed map[string]bool) int {
	isChanged := func(key []byte) bool { return changed[string(key)] }
	for i, member := range requests.Members {
		if slices.ContainsFunc(member.Keys, isChanged) {
			return i
		}
	}
	return 0
}
