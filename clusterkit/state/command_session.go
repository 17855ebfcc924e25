package state

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// Session identifies one session.
type Session struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
}

// OpenIn reports whether the map shows the session as open.
func (s Session) OpenIn(m *topology.Map) bool {
	n := m.Node(s.Node)
	return n != nil && n.Alive && n.Incarnation == s.Incarnation
}

// SessionOf returns the open session of a process, and whether there is one.
func SessionOf(m *topology.Map, node, process string) (Session, bool) {
	if m == nil {
		return Session{}, false
	}
	n := m.Node(node)
	if n == nil || !n.Alive || n.Process != process {
		return Session{}, false
	}
	return Session{Node: n.ID, Incarnation: n.Incarnation}, true
}

// Register opens a session of a node: when it joins, when its process has
// restarted, or when the leader has ended its last session.
type Register struct {
	// Node describes the node. Its incarnation must be higher than all earlier ones.
	// Each is used for only one session, so a late duplicate cannot end a later
	// session.
	Node topology.Node `json:"node"`
	// DropCopies removes the copies of the node from the in-sync sets, because they may
	// lack writes. It is set without ManagedReplication. The leader then proposes the
	// command only when it knows which nodes are up.
	DropCopies bool `json:"drop_copies,omitempty"`
	// Known are the processes that the data directory remembers: the one of the last
	// confirmed session, and all later ones. If the map has a session of another
	// process, the disk was reset to an earlier state, and its copies are no longer
	// complete.
	Known []string `json:"known,omitempty"`
	// OldestProtocol is the oldest protocol version that the program knows. Node has the
	// latest.
	OldestProtocol int `json:"oldest_protocol,omitempty"`
	// Storage is nil unless the node has a DB with durable storage. It has no effect before
	// protocol.EligibleReplicas.
	Storage *StorageReport `json:"storage,omitempty"`
}

func (Register) kind() commandKind { return kindRegister }

func (c Register) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	if m == nil {
		return m, refuse(fault.CodeNoCluster, "")
	}
	if err := protocol.Check(m.Protocol, c.OldestProtocol, c.Node.Protocol); err != nil {
		return m, refuse(fault.CodeProtocol, "%v", err)
	}
	for _, gone := range m.Removed {
		switch {
		case gone.ID != c.Node.ID:
		case gone.RaftID == c.Node.RaftID:
			return m, refuse(fault.CodeRefused, "NodeID %q with this DataDir was removed from the cluster: start it with an empty DataDir to let it join again", c.Node.ID)
		case c.Node.Incarnation <= gone.Incarnation:
			return m, Result{Code: fault.CodeIncarnation, Incarnation: gone.Incarnation}
		}
	}
	e := newEdit(m)
	node := c.Node
	node.Weight = max(1, node.Weight)
	node.Draining, node.Stopping = false, false
	node.Evacuating = false
	if m.Protocol < protocol.PlannedAbsences {
		node.ReReplicationDelay = 0
	}
	if old := m.Node(c.Node.ID); old != nil {
		// What operators decide of a node lasts longer than its process, and than
		// its disk, until the node is removed.
		node.Weight, node.Draining = old.Weight, old.Draining
		switch {
		case old.Alive && old.Store == c.Node.Store && old.Incarnation == c.Node.Incarnation && old.Process == c.Node.Process:
			return m, Result{Incarnation: old.Incarnation}
		case old.Alive && old.RaftID != c.Node.RaftID:
			return m, refuse(fault.CodeConflict, "node %q is running with the Raft ID %s: give this node another ID", old.ID, old.RaftID)
		case c.Node.Incarnation <= old.Incarnation:
			return m, Result{Code: fault.CodeIncarnation, Incarnation: old.Incarnation}
		case old.Store != c.Node.Store:
			// The new process has locked the data directory, or the old session had
			// ended. So the old store is not in use.
			e.loseStore(*old)
		case old.Alive:
			e.endSessions([]topology.Node{*old}, c.DropCopies, c.Node.ID+" restarted")
		}
	}
	old := m.Node(c.Node.ID)
	rolledBack := old != nil && c.rolledBack(*old)
	if rolledBack {
		e.rollBack(node)
	}
	hasReports := m.Protocol >= protocol.EligibleReplicas
	if hasReports && old != nil && old.Process != node.Process {
		e.admitStorage(node, c.Storage)
	}
	node.TracksWrites = hasReports && c.Storage != nil && c.Storage.TracksWrites
	node.RejoinedIn = c.rejoinedIn(m)
	node.LostSessions = lostSessions(m, node.ID)
	node.Alive = true
	e.putNode(node)
	for i := range e.partitions {
		if p := &e.partitions[i]; p.Primary == node.ID {
			e.elect(i, topology.PlannedPrimary(p), node.ID+" restarted")
		}
	}
	e.electMissing(node.ID + " returned")
	if c.DropCopies {
		e.dropAbsentFromNewEpochs()
	}
	e.assignLost()
	return e.result(), Result{Incarnation: node.Incarnation, RolledBack: rolledBack}
}

// rejoinedIn returns [topology.Node.RejoinedIn], given the map before the command.
func (c Register) rejoinedIn(m *topology.Map) uint64 {
	if known := m.Node(c.Node.ID); known != nil {
		return known.RejoinedIn
	}
	isEarlier := func(process string) bool { return process != c.Node.Process }
	if m.Protocol >= protocol.Branches && slices.ContainsFunc(c.Known, isEarlier) {
		return c.Node.Incarnation
	}
	return 0
}

// lostSessions returns [topology.Node.LostSessions] after a node has lost the session that the map
// shows, if it shows one.
func lostSessions(m *topology.Map, nodeID string) uint64 {
	n := m.Node(nodeID)
	switch {
	case n == nil || m.Protocol < protocol.DegradedNodes:
		return 0
	case n.Alive:
		return n.LostSessions + 1
	default:
		return n.LostSessions
	}
}

// rolledBack reports whether the disk of the node was reset to a state before its last
// session.
func (c Register) rolledBack(last topology.Node) bool {
	return last.RaftID == c.Node.RaftID && last.Process != c.Node.Process && !slices.Contains(c.Known, last.Process)
}

// Renew renews sessions. It does not change the map. Only leaders of release 0.3.0 and
// earlier propose it, and their entries stay in the log.
type Renew struct {
	Term     uint64    `json:"term"`
	Sessions []Session `json:"sessions"`
}

func (Renew) kind() commandKind { return kindRenew }

func (c Renew) apply(m *topology.Map, term uint64) (*topology.Map, Result) {
	if m == nil {
		return m, refuse(fault.CodeNoCluster, "")
	}
	if c.Term != term {
		return m, refuse(fault.CodeNoLeader, "the renewal was sent in term %d, but the current term is %d", c.Term, term)
	}
	r := Result{Renewed: make([]bool, len(c.Sessions))}
	for i, s := range c.Sessions {
		r.Renewed[i] = s.OpenIn(m)
	}
	return m, r
}

// PrepareStop marks a node that is about to stop.
type PrepareStop struct {
	Session Session `json:"session"`
	// Evacuate becomes [topology.Node.Evacuating]. It has no effect before protocol.EvacuatingNodes.
	Evacuate bool `json:"evacuate,omitempty"`
}

func (PrepareStop) kind() commandKind { return kindPrepareStop }

func (c PrepareStop) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	if m == nil {
		return m, refuse(fault.CodeNoCluster, "")
	}
	if !c.Session.OpenIn(m) {
		return m, refuse(fault.CodeStale, "the session of %s has ended", c.Session.Node)
	}
	node := *m.Node(c.Session.Node)
	if node.Stopping {
		return m, Result{}
	}
	node.Stopping = true
	node.Evacuating = c.Evacuate && m.Protocol >= protocol.EvacuatingNodes
	e := newEdit(m)
	e.putNode(node)
	return e.result(), Result{}
}

// EndSession ends sessions and elects new primaries in the same entry, so that
// no node whose session ends is elected. It must be from the current term, because an
// earlier leader does not know about later renewals.
type EndSession struct {
	// Term is the leader's, or 0 if the node itself stops.
	Term       uint64    `json:"term,omitempty"`
	Sessions   []Session `json:"sessions"`
	DropCopies bool      `json:"drop_copies,omitempty"`
}

// StoppedReason is the end of Partition.Reason when nodes stop cleanly.
const StoppedReason = " stopped"

func (EndSession) kind() commandKind { return kindEndSession }

func (c EndSession) apply(m *topology.Map, term uint64) (*topology.Map, Result) {
	if m == nil {
		return m, refuse(fault.CodeNoCluster, "")
	}
	if c.Term != 0 && c.Term != term {
		return m, refuse(fault.CodeStale, "the end of the session was decided in term %d, but the current term is %d", c.Term, term)
	}
	var nodes []topology.Node
	var names []string
	for i, s := range c.Sessions {
		if s.OpenIn(m) && !slices.Contains(c.Sessions[:i], s) {
			node := *m.Node(s.Node)
			node.Stopped = m.Protocol >= protocol.PlannedAbsences && (c.Term == 0 || node.Stopping)
			nodes = append(nodes, node)
			names = append(names, s.Node)
		}
	}
	if len(nodes) == 0 {
		return m, Result{}
	}
	reason := someOf(names) + StoppedReason
	if c.Term != 0 {
		reason = "lost " + someOf(names)
		for i := range nodes {
			nodes[i].LostSessions = lostSessions(m, nodes[i].ID)
		}
	}
	e := newEdit(m)
	e.endSessions(nodes, c.DropCopies, reason)
	e.electMissing(reason)
	if c.DropCopies {
		e.dropAbsentFromNewEpochs()
	}
	return e.result(), Result{}
}
