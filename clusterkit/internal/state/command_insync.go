package state

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// InSyncChange is clusterkit.InSyncChange.
type InSyncChange struct {
	Partition int               `json:"partition"`
	Epoch     uint64            `json:"epoch"`
	Version   uint64            `json:"version"`
	InSync    []topology.Member `json:"in_sync"`
	Branch    *topology.Branch  `json:"branch,omitempty"`
}

// ChangeInSync changes the in-sync set of a partition.
type ChangeInSync struct {
	InSyncChange
	// Proposer is the node that sent the command. Only the primary may add copies; ""
	// can only remove them.
	Proposer string `json:"proposer,omitempty"`
}

func (ChangeInSync) kind() commandKind { return kindInSync }

func (c ChangeInSync) apply(m *topology.Map, term uint64) (*topology.Map, Result) {
	next, result := InSyncBatch{Changes: []ChangeInSync{c}}.apply(m, term)
	return next, result.OfChange(0)
}

// InSyncBatch applies changes in their order, each with its own result. The leader proposes it from
// protocol.InSyncBatches on.
type InSyncBatch struct {
	Changes []ChangeInSync `json:"changes"`
}

func (InSyncBatch) kind() commandKind { return kindInSyncBatch }

func (c InSyncBatch) apply(m *topology.Map, term uint64) (*topology.Map, Result) {
	if m == nil {
		return nil, refuse(fault.CodeNoCluster, "")
	}
	e := newEdit(m)
	var results []Result
	for _, change := range c.Changes {
		results = append(results, e.changeInSync(change, term))
	}
	if !e.changedPartitions() {
		return m, Result{Changes: results}
	}
	// The primary may be down by now, and an added member may be the first in-sync copy
	// that is up.
	e.electMissing("the primary is gone")
	return e.result(), Result{Changes: results}
}

// OfChange returns the result of one change of an [InSyncBatch]. If the whole batch has failed, that is r.
func (r Result) OfChange(i int) Result {
	if i >= len(r.Changes) {
		return r
	}
	return r.Changes[i]
}

func (e *edit) changeInSync(c ChangeInSync, term uint64) Result {
	if p, bad := partitionAt(e.base, c.Partition); p == nil {
		return bad
	}
	p := &e.partitions[c.Partition] // it has the earlier changes of the batch
	if p.Epoch != c.Epoch || p.Version != c.Version {
		return refuse(fault.CodeStale, "%s is at epoch %d and version %d, not at epoch %d and version %d", p.ID, p.Epoch, p.Version, c.Epoch, c.Version)
	}
	keepsPrimary := false
	for i, member := range c.InSync {
		if !p.IsMember(member) || slices.Contains(c.InSync[:i], member) {
			return refuse(fault.CodeStale, "%s has no copy on %s with this store and incarnation, or the request lists it twice", p.ID, member.Node)
		}
		if c.Proposer != p.Primary && !p.IsInSync(member) {
			return refuse(fault.CodeStale, "only the primary of %s can add copies to its in-sync set", p.ID)
		}
		keepsPrimary = keepsPrimary || member.Node == p.Primary
	}
	if !keepsPrimary {
		return refuse(fault.CodeStale, "the in-sync set of %s must include its primary", p.ID)
	}
	changed := e.partition(c.Partition)
	touch(changed, "in-sync set changed by the primary")
	changed.InSync = slices.Clone(c.InSync)
	if c.Branch != nil && c.Proposer == p.Primary {
		e.recordBranch(c.Partition, *c.Branch, term)
	}
	markFollowed(changed)
	return Result{}
}
