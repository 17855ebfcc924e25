package state

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// A replica leaves the in-sync set when its session ends, but it is complete until the next write.
// So it stays eligible: it can become the primary if no in-sync replica is up. A primary with
// TracksWrites revokes the eligibility before a write becomes visible. Under any other primary, the
// eligibility ends at once.
//
// Invariant: each entry of Partition.Eligible names a member that is not in sync.

// dropAbsent turns a replica whose node is down into a learner.
func (e *edit) dropAbsent(i int, absent topology.Member, reason string) {
	wasInSync := e.partitions[i].IsInSync(absent)
	e.rebuildReplica(i, absent, reason)
	if n := e.node(absent.Node); wasInSync && n != nil && n.Store == absent.Store && n.TracksWrites {
		e.addEligible(i, topology.EligibleReplica{Node: absent.Node, Store: absent.Store})
	}
}

func (e *edit) addEligible(i int, replica topology.EligibleReplica) {
	p := e.partition(i)
	p.Eligible = append(slices.Clone(p.Eligible), replica)
}

// removeEligible removes the entries for which ends returns true.
func (e *edit) removeEligible(i int, ends func(topology.EligibleReplica) bool) {
	if !slices.ContainsFunc(e.partitions[i].Eligible, ends) {
		return
	}
	p := e.partition(i)
	p.Eligible = slices.DeleteFunc(slices.Clone(p.Eligible), ends)
	if len(p.Eligible) == 0 {
		p.Eligible = nil // as in a map from a snapshot
	}
}

func onStore(store string) func(topology.EligibleReplica) bool {
	return func(replica topology.EligibleReplica) bool { return replica.Store == store }
}

// IsEligible reports whether a learner has missed no write, and has its data.
func IsEligible(p *topology.Partition, learner topology.Member) bool {
	return slices.Contains(p.Eligible, topology.EligibleReplica{Node: learner.Node, Store: learner.Store})
}

// electEligible makes an eligible replica the primary and the only one in sync, if one is up. No
// in-sync replica may be up. The other eligible replicas must catch up, because they may differ in a
// write that was never acknowledged.
func (e *edit) electEligible(i int, reason string) {
	before := e.partitions[i]
	at := slices.IndexFunc(before.Members, func(c topology.Member) bool { return e.present(c) && IsEligible(&before, c) })
	if at < 0 {
		return
	}
	p := e.partition(i)
	for _, absent := range before.InSync {
		if n := e.node(absent.Node); n != nil && n.Store == absent.Store {
			e.dropAbsent(i, absent, reason)
		} else { // its data is lost
			p.Members = withoutMember(p.Members, absent)
		}
	}
	chosen := before.Members[at]
	p.InSync = []topology.Member{chosen}
	e.elect(i, chosen.Node, reason)
}

// settleEligible restores the invariant after a command, and ends the eligibility in partitions that
// can change without a revocation.
func (e *edit) settleEligible() {
	for i := range e.partitions {
		p := &e.partitions[i]
		if len(p.Eligible) == 0 {
			continue
		}
		primary := e.node(p.Primary)
		isUntracked := primary != nil && primary.Alive && !primary.TracksWrites
		before := &e.base.Partitions[i]
		hasNewHistory := p.Began != before.Began || p.Forced != before.Forced
		e.removeEligible(i, func(replica topology.EligibleReplica) bool {
			member, isMember := CopyOn(p, replica.Node, replica.Store)
			return isUntracked || hasNewHistory || !isMember || p.IsInSync(member)
		})
	}
}

// RevokeEligible announces that the eligible replicas of a partition are about to miss a write.
type RevokeEligible struct {
	Partition int `json:"partition"`
	// Version is that of the partition. It keeps a late duplicate from affecting later entries.
	Version uint64 `json:"version"`
}

func (RevokeEligible) kind() commandKind { return kindRevokeEligible }

func (c RevokeEligible) apply(m *topology.Map, term uint64) (*topology.Map, Result) {
	return applyAlone(c, m, term)
}

func (c RevokeEligible) change(e *edit, _ uint64) Result {
	p, bad := e.assigned(c.Partition)
	if p == nil {
		return bad
	}
	if p.Version != c.Version {
		return refuse(fault.CodeStale, "%s is at version %d, not %d", p.ID, p.Version, c.Version)
	}
	e.removeEligible(c.Partition, func(topology.EligibleReplica) bool { return true })
	return Result{}
}
