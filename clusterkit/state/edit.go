package state

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// edit builds the next map of one command. It copies what it changes. The base map
// stays as it is, and unchanged partitions share their slices with it.
type edit struct {
	base       *topology.Map
	nodes      []topology.Node
	partitions []topology.Partition
	// rest holds all other changes.
	rest []func(*topology.Map)
	// load counts the primaries of each node. It is nil until an election needs it.
	load map[string]int
	// The commands of a [Batch] set these fields to request a pass over all partitions at its end:
	// electMissing with this reason, and dropAbsentFromNewEpochs.
	electionReason string
	dropsAbsent    bool
}

func newEdit(base *topology.Map) *edit {
	return &edit{base: base, nodes: base.Nodes, partitions: base.Partitions}
}

// result returns the base map if nothing changed, and the next map otherwise.
func (e *edit) result() *topology.Map {
	if !e.changedNodes() && !e.changedPartitions() && len(e.rest) == 0 {
		return e.base
	}
	e.settleEligible()
	next := *e.base
	for _, change := range e.rest {
		change(&next)
	}
	next.Version++
	next.Nodes = e.nodes
	next.Partitions = e.partitions
	settleMinInSync(e.base, &next)
	settleRecovered(&next)
	settleDepartures(e.base, &next)
	return &next
}

func (e *edit) changedNodes() bool {
	return len(e.nodes) != len(e.base.Nodes) || len(e.nodes) > 0 && &e.nodes[0] != &e.base.Nodes[0]
}

func (e *edit) changedPartitions() bool {
	return len(e.partitions) > 0 && &e.partitions[0] != &e.base.Partitions[0]
}

func (e *edit) pause(paused bool) {
	if paused != e.base.Paused {
		e.rest = append(e.rest, func(m *topology.Map) { m.Paused = paused })
	}
}

func (e *edit) setConfig(c topology.Config) {
	if c != e.base.Config {
		e.rest = append(e.rest, func(m *topology.Map) { m.Config = c })
	}
}

func (e *edit) setProtocol(version int) {
	e.rest = append(e.rest, func(m *topology.Map) { m.Protocol = version })
}

func (e *edit) setMetadata(metadata map[string]string) {
	e.rest = append(e.rest, func(m *topology.Map) { m.Metadata = metadata })
}

func (e *edit) node(id string) *topology.Node { return (&topology.Map{Nodes: e.nodes}).Node(id) }

func (e *edit) present(c topology.Member) bool { return (&topology.Map{Nodes: e.nodes}).Present(c) }

// putNode adds the node, or replaces the one with the same ID.
func (e *edit) putNode(n topology.Node) {
	i, found := slices.BinarySearchFunc(e.nodes, n.ID, func(n topology.Node, id string) int { return cmp.Compare(n.ID, id) })
	e.nodes = slices.Clone(e.nodes)
	if found {
		e.nodes[i] = n
	} else {
		e.nodes = slices.Insert(e.nodes, i, n)
	}
}

// removeNode permanently removes the node and all its copies.
func (e *edit) removeNode(n topology.Node) {
	e.nodes = slices.DeleteFunc(slices.Clone(e.nodes), func(other topology.Node) bool { return other.ID == n.ID })
	removed := append(slices.Clone(e.base.Removed), topology.RemovedNode{ID: n.ID, RaftID: n.RaftID, Incarnation: n.Incarnation})
	removed = removed[max(0, len(removed)-maxRemoved):]
	e.rest = append(e.rest, func(m *topology.Map) { m.Removed = removed })
	reason := n.ID + " was removed"
	for i := range e.partitions {
		of := func(c topology.Member) bool { return c.Node == n.ID }
		if p := &e.partitions[i]; !slices.ContainsFunc(p.Members, of) && p.Primary != n.ID {
			continue
		}
		p := e.partition(i)
		touch(p, reason)
		p.Members = slices.DeleteFunc(slices.Clone(p.Members), of)
		p.InSync = slices.DeleteFunc(slices.Clone(p.InSync), of)
		if p.Primary == n.ID && !e.elect(i, topology.PlannedPrimary(p), reason) {
			e.setPrimary(p, "", reason)
		}
	}
}

// partition returns the partition for changes. Its slices are still shared, so they
// must be replaced and not modified.
func (e *edit) partition(i int) *topology.Partition {
	if !e.changedPartitions() {
		e.partitions = slices.Clone(e.partitions)
	}
	return &e.partitions[i]
}

// touch raises the version of the partition and records the reason. The version also
// numbers the copies that are assigned in it, so two assignments of a partition never
// have the same number.
func touch(p *topology.Partition, reason string) {
	p.Version++
	p.Reason = reason
}

// assign starts the partition empty on its planned nodes. There is nothing to copy, so
// all copies are in sync.
func (e *edit) assign(i int, reason string) {
	var members []topology.Member
	for _, id := range e.partitions[i].Desired {
		if n := e.node(id); n != nil && n.Alive {
			members = append(members, topology.Member{Node: id, Store: n.Store, Incarnation: e.partitions[i].Version + 1})
		}
	}
	if len(members) == 0 {
		return
	}
	p := e.partition(i)
	touch(p, reason)
	p.Began = p.Version
	p.Members, p.InSync = members, members
	e.setPrimary(p, members[0].Node, p.Reason)
}

// rebuildReplica replaces the copy with a new one that is not in sync yet.
func (e *edit) rebuildReplica(i int, copied topology.Member, reason string) {
	p := e.partition(i)
	touch(p, reason)
	again := topology.Member{Node: copied.Node, Store: copied.Store, Incarnation: p.Version}
	p.Members = replaceMember(p.Members, copied, again)
	p.InSync = withoutMember(p.InSync, copied)
}

// dropAbsentFromNewEpochs removes copies that are down from the in-sync sets of
// partitions that have a new primary. They were kept while there was no primary, and
// will miss its writes. So, where copies are dropped, no in-sync copy is down while
// there is a primary.
func (e *edit) dropAbsentFromNewEpochs() {
	for i := range e.partitions {
		if p := &e.partitions[i]; p.Epoch == e.base.Partitions[i].Epoch || p.Primary == "" {
			continue // without a primary there are no writes
		}
		for _, c := range e.partitions[i].InSync {
			if !e.present(c) {
				e.dropAbsent(i, c, c.Node+" was down when a new primary was elected")
			}
		}
	}
}

// loseStore removes every copy on the node's store. The last in-sync copy of a
// partition stays listed, although it is lost. The partition then waits until the store
// returns or an operator accepts the loss.
func (e *edit) loseStore(node topology.Node) {
	const reason = "the node came back without its data"
	node.Alive = false
	e.putNode(node)
	for i := range e.partitions {
		p := &e.partitions[i]
		lost, ok := CopyOn(p, node.ID, node.Store)
		if !ok {
			continue
		}
		p = e.partition(i)
		touch(p, reason)
		if last := len(p.InSync) == 1 && p.InSync[0] == lost; !last {
			p.Members = withoutMember(p.Members, lost)
			p.InSync = withoutMember(p.InSync, lost)
		}
		if p.Primary == node.ID && !e.elect(i, topology.PlannedPrimary(p), reason) {
			e.setPrimary(p, "", reason)
		}
	}
}

// rollBack removes the copies of a node from the in-sync sets, because its disk was
// reset to an earlier state. They are copied again from other nodes. The last complete
// copy stays listed under a store that no node has. The partition then waits for an
// operator, and can be served from what the disk still contains.
func (e *edit) rollBack(n topology.Node) {
	reason := "the disk of " + n.ID + " is in an earlier state"
	for i := range e.partitions {
		if copied, ok := CopyOn(&e.partitions[i], n.ID, n.Store); ok {
			e.rollBackReplica(i, copied, reason)
		}
	}
}

// rollBackReplica does what [edit.rollBack] does, for one replica.
func (e *edit) rollBackReplica(i int, copied topology.Member, reason string) {
	last := len(e.partitions[i].InSync) == 1 && e.partitions[i].IsInSync(copied)
	e.rebuildReplica(i, copied, reason)
	e.removeEligible(i, onStore(copied.Store))
	p := e.partition(i)
	if last {
		copied.Store += rolledBackSuffix
		p.Members = append(p.Members, copied)
		p.InSync = []topology.Member{copied}
	}
	if p.Primary == copied.Node {
		e.setPrimary(p, "", reason)
	}
}

// force makes the node's copy the primary and the only one in sync, whatever data it
// has. All others are copied from it.
func (e *edit) force(i int, n topology.Node) {
	p := e.partition(i)
	reason := "forced onto " + n.ID + " by an operator: acknowledged writes may be lost"
	touch(p, reason)
	forced, ok := CopyOn(p, n.ID, n.Store)
	if !ok {
		forced = topology.Member{Node: n.ID, Store: n.Store, Incarnation: p.Version}
	}
	members := []topology.Member{forced}
	for _, c := range p.Members {
		if other := e.node(c.Node); c.Node != n.ID && other != nil && other.Store == c.Store {
			members = append(members, topology.Member{Node: c.Node, Store: c.Store, Incarnation: p.Version})
		}
	}
	p.Members, p.InSync = members, []topology.Member{forced}
	p.Forced++
	e.setPrimary(p, n.ID, reason)
}

func withoutMember(members []topology.Member, gone topology.Member) []topology.Member {
	return slices.DeleteFunc(slices.Clone(members), func(c topology.Member) bool { return c == gone })
}

func replaceMember(members []topology.Member, old, with topology.Member) []topology.Member {
	members = slices.Clone(members)
	if i := slices.Index(members, old); i >= 0 {
		members[i] = with
	}
	return members
}

// compareBool orders false before true.
func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	default:
		return 1
	}
}
