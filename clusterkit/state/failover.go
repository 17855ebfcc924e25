package state

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// This file decides a failover: when the session of a node ends, its partitions get new primaries.

// endSessions marks the nodes as dead. With DropCopies, their copies leave the in-sync
// sets, unless no other in-sync copy is up. The copies also get a new incarnation, so
// that an acknowledgement from before does not count.
func (e *edit) endSessions(nodes []topology.Node, dropCopies bool, reason string) {
	for _, n := range nodes {
		n.Alive, n.Stopping = false, false
		n.Evacuating = false
		e.putNode(n)
	}
	if !dropCopies {
		return
	}
	for _, n := range nodes {
		for i := range e.partitions {
			p := &e.partitions[i]
			copied, ok := CopyOn(p, n.ID, n.Store)
			if !ok || p.IsInSync(copied) && !slices.ContainsFunc(p.InSync, e.present) {
				continue
			}
			e.dropAbsent(i, copied, reason)
		}
	}
}

// electMissing elects a primary for each partition without a running one, if an in-sync
// or eligible copy is up.
func (e *edit) electMissing(reason string) {
	for i := range e.partitions {
		p := &e.partitions[i]
		if !IsAssigned(p) {
			continue
		}
		if n := e.node(p.Primary); n != nil && n.Alive {
			continue
		}
		if !e.elect(i, topology.PlannedPrimary(p), reason) {
			e.electEligible(i, reason)
		}
	}
}

// elect makes an in-sync copy that is up the primary, in a new epoch. It chooses the
// preferred node if possible, and otherwise the node with the fewest primaries. It
// reports whether there was a candidate.
func (e *edit) elect(i int, prefer, reason string) bool {
	candidates := slices.DeleteFunc(slices.Clone(e.partitions[i].InSync), func(c topology.Member) bool { return !e.present(c) })
	if len(candidates) == 0 {
		return false
	}
	p := e.partition(i)
	load := e.primaries()
	load[p.Primary]--
	chosen := slices.MinFunc(candidates, func(a, b topology.Member) int {
		return cmp.Or(
			compareBool(e.node(a.Node).Stopping, e.node(b.Node).Stopping),
			compareBool(b.Node == prefer, a.Node == prefer),
			cmp.Compare(load[a.Node], load[b.Node]),
			cmp.Compare(a.Node, b.Node),
		)
	}).Node
	load[p.Primary]++
	touch(p, reason)
	e.setPrimary(p, chosen, reason)
	return true
}

// setPrimary starts a new epoch with the given primary.
func (e *edit) setPrimary(p *topology.Partition, node, reason string) {
	load := e.primaries()
	load[p.Primary]--
	load[node]++
	p.Epoch++
	p.Primary = node
	p.Reason = reason
}

func (e *edit) primaries() map[string]int {
	if e.load == nil {
		e.load = make(map[string]int, len(e.nodes))
		for i := range e.partitions {
			e.load[e.partitions[i].Primary]++
		}
	}
	return e.load
}
