package txn

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// ErrChanged is returned by [Table.Read] if a key was written or has expired during the read, so
// that the values may not be from one moment.
var ErrChanged = errors.New("a key has changed during the read")

// Read executes requests that only read, such as an MGET, as one transaction without locks. The
// table is that of their [Home]. Read fetches the keys of the other partitions, runs the
// commands in the home, and then fetches the versions of these keys again. If none has changed, all
// keys had the values that the commands saw at the moment when they ran.
//
// It returns one answer for each request. With [ErrChanged], it returns at most the answers before
// the first request that has a changed key. These are valid, and the caller executes the rest in
// another way.
func (t *Table) Read(cluster Cluster, requests *command.Group) ([]command.Response, error) {
	parts, err := divide(cluster, requests)
	if err != nil {
		return nil, err
	}
	others, local := split(parts, t.partition)
	reads, err := fetchForRead(cluster, others, requests)
	if err != nil {
		return nil, err
	}
	pages := newRemotePages(cluster, requests, ErrChanged)
	decide := decideStep(pages, ID{Home: t.partition, Epoch: t.epoch}, requests, local, reads)
	decide.setLarge(requests.Large)
	cluster.Do(decide)
	if !decide.answered {
		return nil, decide.Err
	}
	changed, err := changedKeys(cluster, reads)
	if err != nil {
		return nil, err
	}
	// A read has writes only if a value has expired since it was fetched: the commands saw it as absent,
	// and want it deleted. No client may learn that before the key's partition has logged the deletion, or
	// a later primary whose clock is behind could show the value again. Without a lock, the [Home] cannot
	// write to that partition, so the read fails. A large read leaves even the home's deletions to a
	// transaction: see [Table.completeDecide].
	if len(decide.writeSets) > 0 || decide.withdrawn {
		return nil, ErrChanged
	}
	if len(changed) > 0 {
		return decide.answers[:unchangedMembers(requests, changed)], ErrChanged
	}
	return decide.answers, nil
}

// fetchForRead sends a [Read] for the keys in each partition. Each first gets an equal fraction of
// the bytes that a transaction may fetch. A partition whose values are larger is asked again, with
// all the bytes that the others have not used.
func fetchForRead(cluster Cluster, parts []part, requests *command.Group) ([]*Step, error) {
	reads := fetchAtOnce(cluster, Read, ID{}, parts, requests.Limits().Loaded, requests)
	for i, s := range reads {
		if s.Err == nil && s.skipped() {
			reads[i] = fetchStep(Read, ID{}, parts[i], budgetAfter(reads, requests)+s.fetched(), requests)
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
		after[i].setLarge(s.Large)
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

// unchanged reports whether two fetches of a key prove that it was not written between them. An
// absent key has no version. Its Absence differs instead if it was set and deleted again.
func unchanged(a, b *command.State) bool { return a.Version == b.Version && a.Absence == b.Absence }

// unchangedMembers returns how many requests of a group come before the first that has a changed
// key.
func unchangedMembers(requests *command.Group, changed map[string]bool) int {
	isChanged := func(key []byte) bool { return changed[string(key)] }
	for i, member := range requests.Members {
		if slices.ContainsFunc(member.Keys, isChanged) {
			return i
		}
	}
	return 0
}
