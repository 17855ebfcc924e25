package txn

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// part is the keys of a transaction that are in one partition. For example, "MSET a 1 b 2 c 3" has
// two parts if a and c are in one partition, and b is in another.
type part struct {
	partition uint32
	// wants has each key, and how much of it the commands may read.
	wants []command.State
}

// divide returns the keys of the requests as one [part] for each partition, in ascending order of
// the partitions. It fails if there are too many keys.
func divide(cluster Cluster, requests *command.Group) ([]part, error) {
	wants := requests.Wants()
	if err := checkSize(wants, requests.Limits()); err != nil {
		return nil, err
	}

	// Each number has the partition of a key in its upper half, and the key's index in its lower
	// half. Sorting these moves less memory than sorting the keys.
	order := make([]uint64, len(wants))
	for i := range wants {
		order[i] = uint64(cluster.PartitionOf(wants[i].Key[1:]))<<32 | uint64(i)
	}
	slices.Sort(order)

	var parts []part
	sorted := make([]command.State, len(wants))
	first := 0
	for i, place := range order {
		sorted[i] = wants[uint32(place)]
		endsPart := i == len(order)-1 || order[i+1]>>32 != place>>32
		if endsPart {
			parts = append(parts, part{partition: uint32(place >> 32), wants: sorted[first : i+1 : i+1]})
			first = i + 1
		}
	}
	return parts, nil
}

// checkSize returns an error if a transaction has too many distinct keys, or their names are too long.
//
// These limits make sure that an [Intent] fits into one log entry, and so do the writes of a [Finish] that
// are not staged. The evaluation refuses a request that writes too much. But even a refused request, or
// one that only reads, deletes the expired values that it finds, and at worst all its keys have expired.
func checkSize(wants []command.State, limit *limits.Request) error {
	size := 0
	for i := range wants {
		size += len(wants[i].Key) - 1
	}
	if len(wants) > limit.Keys || size > limit.KeyNames {
		e := api.Errorf(api.CodeTooLarge, "commands: the transaction has %d keys with %d bytes of names or more, at most %d keys and %d bytes are allowed: use smaller transactions",
			len(wants), size, limit.Keys, limit.KeyNames)
		if len(wants) > limit.Keys {
			return e
		}
		return message.ExplainLimit(limit, e, size, limits.Large.KeyNames)
	}
	return nil
}

// split takes the [part] of the [Home] out of parts. It returns those of the other partitions, and
// the keys in the home, which may be none.
func split(parts []part, home Home) (others []part, local []command.State) {
	byPartition := func(p part, id uint32) int { return cmp.Compare(p.partition, id) }
	i, found := slices.BinarySearchFunc(parts, home, byPartition)
	if !found {
		return parts, nil
	}
	return slices.Concat(parts[:i], parts[i+1:]), parts[i].wants
}

// fetchStep returns a [Read], [Lock] or [TryLock] for the keys that the requests have in one
// partition. The step fetches at most budget bytes of values.
func fetchStep(kind Kind, id ID, p part, budget int, requests *command.Group) *Step {
	needs := &requests.Needs
	if kind == Read {
		needs = nil
	}
	s := newStep(kind, p.partition, id, slices.Clone(p.wants), budget, needs)
	// With the owner, the step may use keys for which its client has a [reservation], and then ends these
	// reservations. A Read does that too.
	s.owner = requests.Owner()
	s.setLarge(requests.Large)
	s.spareVersions = requests.SpareVersions(p.wants)
	return s
}

// fetchAtOnce sends a [fetchStep] for each [part] to its partition, all at once, and returns the
// steps with their answers. budget limits the bytes of all values, and each step gets an equal
// fraction.
func fetchAtOnce(cluster Cluster, kind Kind, id ID, parts []part, budget int, requests *command.Group) []*Step {
	steps := make([]*Step, len(parts))
	for i, p := range parts {
		steps[i] = fetchStep(kind, id, p, budget/len(parts), requests)
	}
	cluster.Do(steps...)
	return steps
}

// decideStep returns the [Decide] that runs the requests in their [Home]. Each of their keys must be
// either in local, which the home reads itself, or in the answer to one of the fetches.
func decideStep(pages *remotePages, id ID, requests *command.Group, local []command.State, fetches []*Step) *Step {
	keys := make([][]byte, len(local))
	for i := range local {
		keys[i] = local[i].Key[1:]
	}
	remote := remoteKeys(fetches, id.Home, pages)
	return &Step{Kind: Decide, Partition: id.Home, Plan: requests.Plan(keys, remote), id: id, remote: remote}
}

// remoteKeys collects the keys that steps have fetched, by name, in the form in which the commands
// of a [Decide] read them. Collections outside the [Home] get their pages through pages.
func remoteKeys(fetches []*Step, home Home, pages *remotePages) map[string]*command.Remote {
	count := 0
	for _, s := range fetches {
		count += len(s.fetch.States)
	}
	byName := make(map[string]*command.Remote, count)
	remotes := make([]command.Remote, count)
	// A name has one state for each database in which it is used. Most have one, and this slice has
	// room for that, which saves an allocation for each name.
	states := make([]*command.State, count)
	for _, s := range fetches {
		for i := range s.fetch.States {
			name := s.fetch.States[i].Key[1:]
			remote := byName[string(name)]
			if remote == nil {
				n := len(byName)
				remote = &remotes[n]
				*remote = command.Remote{Partition: s.Partition, Version: s.position, DayOffset: s.DayOffset, States: states[n : n : n+1]}
				if s.Partition != home {
					remote.Pages = pages
				}
				byName[string(name)] = remote
			}
			remote.States = append(remote.States, &s.fetch.States[i])
		}
	}
	return byName
}

// skipped reports whether the answer to the step lacks a value, because the values of its keys have
// more bytes than the step may fetch: see [command.Fetch.Budget].
func (s *Step) skipped() bool {
	return slices.ContainsFunc(s.fetch.States, func(s command.State) bool { return s.Skipped })
}

// fetched returns the total size of the values in the answer to the step.
func (s *Step) fetched() (bytes int) {
	for i := range s.fetch.States {
		bytes += len(s.fetch.States[i].Data)
	}
	return bytes
}

// budgetAfter returns how many bytes of values a transaction may still fetch, given the steps that
// have fetched some already.
func budgetAfter(steps []*Step, requests *command.Group) int {
	budget := requests.Limits().Loaded
	for _, s := range steps {
		budget -= s.fetched()
	}
	return budget
}
