package state

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// InSyncChange is control.InSyncChange.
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
	return applyAlone(c, m, term)
}

func (c ChangeInSync) change(e *edit, term uint64) Result {
	p, bad := e.assigned(c.Partition)
	if p == nil {
		return bad
	}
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
	// The primary may be down by now, and an added member may be the first in-sync copy
	// that is up.
	e.electionReason = "the primary is gone"
	return Result{}
}
