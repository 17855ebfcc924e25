package state

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// TransferRequest is clusterkit.TransferRequest.
type TransferRequest struct {
	Partition int    `json:"partition"`
	Epoch     uint64 `json:"epoch"`
	From      string `json:"from"`
	To        string `json:"to"`
	After     uint64 `json:"after,omitempty"`
}

// maxEpochLead limits how far TransferRequest.After may be ahead.
const maxEpochLead = 1 << 21

// Transfer hands the primary role over.
type Transfer struct{ TransferRequest }

func (Transfer) kind() commandKind { return kindTransfer }

func (c Transfer) apply(m *topology.Map, term uint64) (*topology.Map, Result) {
	return applyAlone(c, m, term)
}

// change elects another copy if To can no longer be the primary. From has already
// stopped, so the partition needs a primary.
func (c Transfer) change(e *edit, _ uint64) Result {
	p, bad := e.assigned(c.Partition)
	if p == nil {
		return bad
	}
	if p.Epoch != c.Epoch || p.Primary != c.From {
		return refuse(fault.CodeStale, "%s is at epoch %d with primary %q, not at epoch %d with primary %q", p.ID, p.Epoch, p.Primary, c.Epoch, c.From)
	}
	if c.After > p.Epoch && c.After-p.Epoch > maxEpochLead {
		return refuse(fault.CodeBadRequest, "%s is at epoch %d, so %d cannot be right", p.ID, p.Epoch, c.After)
	}
	if !e.elect(c.Partition, c.To, "handed over by "+c.From) {
		return refuse(fault.CodeStale, "no node with an in-sync copy of %s is up", p.ID)
	}
	if changed := e.partition(c.Partition); changed.Epoch <= c.After {
		changed.Epoch = c.After + 1
	}
	return Result{}
}

// RebuildReplicaRequest is control.RebuildReplicaRequest.
type RebuildReplicaRequest struct {
	Partition int             `json:"partition"`
	Epoch     uint64          `json:"epoch"`
	Member    topology.Member `json:"member"`
}

// RebuildReplica replaces a damaged copy with a new one. It is refused if no
// other in-sync copy is up, because the damaged copy may then have the only data.
type RebuildReplica struct {
	RebuildReplicaRequest
	// Degraded is set if the replica is intact, and its node is degraded.
	Degraded bool `json:"degraded,omitempty"`
}

func (RebuildReplica) kind() commandKind { return kindRebuildReplica }

func (c RebuildReplica) apply(m *topology.Map, term uint64) (*topology.Map, Result) {
	return applyAlone(c, m, term)
}

func (c RebuildReplica) change(e *edit, _ uint64) Result {
	p, bad := e.assigned(c.Partition)
	if p == nil {
		return bad
	}
	if p.Epoch != c.Epoch || !p.IsMember(c.Member) {
		return refuse(fault.CodeStale, "%s is at epoch %d, not %d, or has no copy on %s with this store and incarnation", p.ID, p.Epoch, c.Epoch, c.Member.Node)
	}
	if !slices.ContainsFunc(withoutMember(p.InSync, c.Member), e.present) {
		return refuse(fault.CodeStale, "no other node with a complete copy of %s is up", p.ID)
	}
	if IsLastToStay(e.base, p, c.Member) {
		return refuse(fault.CodeStale, "the other in-sync replicas of %s are in the memory of stopping nodes", p.ID)
	}
	reason := "the copy on " + c.Member.Node + " is damaged"
	if c.Degraded {
		reason = c.Member.Node + " is degraded"
	}
	e.rebuildReplica(c.Partition, c.Member, reason)
	e.removeEligible(c.Partition, onStore(c.Member.Store))
	if p.Primary == c.Member.Node {
		e.elect(c.Partition, topology.PlannedPrimary(p), reason)
	}
	return Result{}
}

// Acknowledge adds a copy to the in-sync set after its hooks have copied the
// data.
type Acknowledge struct {
	Partition int             `json:"partition"`
	Member    topology.Member `json:"member"`
}

func (Acknowledge) kind() commandKind { return kindAcknowledge }

func (c Acknowledge) apply(m *topology.Map, term uint64) (*topology.Map, Result) {
	return applyAlone(c, m, term)
}

func (c Acknowledge) change(e *edit, _ uint64) Result {
	p, bad := e.assigned(c.Partition)
	switch {
	case p == nil:
		return bad
	case p.IsInSync(c.Member):
		return Result{}
	case !p.IsMember(c.Member) || !e.present(c.Member):
		return refuse(fault.CodeStale, "%s is down, or has no copy of %s with this store and incarnation", c.Member.Node, p.ID)
	}
	changed := e.partition(c.Partition)
	touch(changed, "copied to "+c.Member.Node)
	changed.InSync = append(slices.Clone(changed.InSync), c.Member)
	// If all complete copies are down or lost, this copy becomes the primary.
	e.electionReason = "copied to " + c.Member.Node
	e.dropsAbsent = true
	return Result{}
}
