package state

import (
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// StorageReport is what a node with a DB has found out about the application's storage since its
// process started. Package ledger makes the check.
type StorageReport struct {
	// TracksWrites becomes the field of that name in the map.
	TracksWrites bool `json:"tracks_writes,omitempty"`
	// Suspect has the IDs of the partitions in which the storage has lost writes, or cannot be read.
	Suspect []string `json:"suspect,omitempty"`
	// Behind has the IDs of the partitions in which the storage lacks a write that another node knows as
	// acknowledged. That is normal for a learner, and means a loss for any complete replica.
	Behind []string `json:"behind,omitempty"`
	// Cleared has the IDs of the partitions that were suspect, and have since passed the check or
	// turned out to have no better replica.
	Cleared []string `json:"cleared,omitempty"`
}

// admitStorage applies the report of a new process, before any election can choose its replicas.
// The report is nil if the process does not check its storage.
func (e *edit) admitStorage(n topology.Node, report *StorageReport) {
	// A recovery may have chosen a replica that is behind, and the operator has accepted that.
	isRecovered := e.base.Node(n.ID).Process == RecoveredProcess
	for i := range e.partitions {
		switch {
		case report == nil:
			e.removeEligible(i, onStore(n.Store))
		case slices.Contains(report.Suspect, e.partitions[i].ID):
			e.suspect(i, n)
		case slices.Contains(report.Behind, e.partitions[i].ID) && !isRecovered:
			e.suspect(i, n)
			e.removeEligible(i, onStore(n.Store)) // its own ledger cannot clear it
		}
	}
}

// suspect turns a complete replica into a learner that cannot be elected. The map remembers that it
// has missed no write, because the storage may only be unmounted or not started yet.
func (e *edit) suspect(i int, n topology.Node) {
	p := &e.partitions[i]
	member, ok := CopyOn(p, n.ID, n.Store)
	if !ok || !p.IsInSync(member) && !IsEligible(p, member) {
		return
	}
	e.rollBackReplica(i, member, "the storage of "+n.ID+" has lost writes, or cannot be read")
	e.addEligible(i, topology.EligibleReplica{Node: n.ID, Store: n.Store, Suspect: true})
}

// IsSuspect reports whether a learner has missed no write, but its storage has failed the check.
func IsSuspect(p *topology.Partition, learner topology.Member) bool {
	return slices.Contains(p.Eligible, topology.EligibleReplica{Node: learner.Node, Store: learner.Store, Suspect: true})
}

// rolledBackSuffix marks the store of a placeholder: a member that stands for the lost state of the
// last in-sync replica.
const rolledBackSuffix = " before it was rolled back"

// StoredMembers returns the members of a partition that are no placeholders, and whether all are up.
func StoredMembers(m *topology.Map, p *topology.Partition) (members []topology.Member, areAllUp bool) {
	areAllUp = true
	for _, member := range p.Members {
		if !strings.HasSuffix(member.Store, rolledBackSuffix) {
			members = append(members, member)
			areAllUp = areAllUp && m.Present(member)
		}
	}
	return members, areAllUp
}

// HasCompleteReplica reports whether a replica is in sync or eligible, and is up or can return.
func HasCompleteReplica(m *topology.Map, p *topology.Partition) bool {
	return slices.ContainsFunc(p.Members, func(member topology.Member) bool {
		n := m.Node(member.Node)
		return n != nil && n.Store == member.Store && (p.IsInSync(member) || IsEligible(p, member))
	})
}

// ReportStorage updates the report of a running node. That is needed when a suspect replica has
// passed its check, and when the node has registered before the cluster knew such reports.
type ReportStorage struct {
	Session Session       `json:"session"`
	Report  StorageReport `json:"report"`
}

func (ReportStorage) kind() commandKind { return kindReportStorage }

// Changes reports whether the command would change the map.
func (c ReportStorage) Changes(m *topology.Map) bool {
	next, _ := c.apply(m, 0)
	return next != m
}

func (c ReportStorage) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	if m == nil {
		return m, refuse(fault.CodeNoCluster, "")
	}
	if !c.Session.OpenIn(m) {
		return m, refuse(fault.CodeStale, "the session of %s has ended", c.Session.Node)
	}
	e := newEdit(m)
	node := *m.Node(c.Session.Node)
	if node.TracksWrites != c.Report.TracksWrites {
		node.TracksWrites = c.Report.TracksWrites
		e.putNode(node)
	}
	suspect := topology.EligibleReplica{Node: node.ID, Store: node.Store, Suspect: true}
	for i := range m.Partitions {
		if p := &m.Partitions[i]; slices.Contains(p.Eligible, suspect) && slices.Contains(c.Report.Cleared, p.ID) {
			e.removeEligible(i, onStore(node.Store))
			e.addEligible(i, topology.EligibleReplica{Node: node.ID, Store: node.Store})
		}
	}
	if e.changedPartitions() {
		e.electMissing("the storage of " + node.ID + " has returned")
	}
	return e.result(), Result{}
}
