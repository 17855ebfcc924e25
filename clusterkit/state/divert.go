package state

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Divert returns the partitions whose plan changes because of disk space. It diverts replicas from
// nodes that are low on space to the given nodes, and returns them when there is room again. Unlike
// [Replan], it changes nothing else, so it does not undo manual moves.
func Divert(m *topology.Map, nodes []placement.Node) []PlannedNodes {
	if len(m.Disks) == 0 || m.Paused {
		return nil
	}
	draft := draftOf(m)
	newDiverter(draft, nodes, func(*topology.Partition) bool { return true }).run()
	changes := changedPlans(m, draft)
	for i := range changes {
		changes[i].Before = m.Partitions[changes[i].Partition].Desired
	}
	return changes
}

// draftOf returns a copy of the map whose plans may be replaced.
func draftOf(m *topology.Map) *topology.Map {
	draft := *m
	draft.Partitions = slices.Clone(m.Partitions)
	return &draft
}

func changedPlans(m, draft *topology.Map) (changes []PlannedNodes) {
	for i := range m.Partitions {
		before, after := &m.Partitions[i], &draft.Partitions[i]
		if !slices.Equal(before.Desired, after.Desired) || !slices.Equal(before.Diverted, after.Diverted) {
			changes = append(changes, PlannedNodes{Partition: i, Nodes: after.Desired, Diverted: after.Diverted})
		}
	}
	return changes
}

// balancedNodes returns the planned nodes of a partition without its diversions.
func balancedNodes(p *topology.Partition) []string {
	nodes := p.Desired
	for _, d := range p.Diverted {
		nodes = replaceNode(nodes, d.To, d.From)
	}
	return nodes
}

func replaceNode(nodes []string, from, to string) []string {
	nodes = slices.Clone(nodes)
	if i := slices.Index(nodes, from); i >= 0 {
		nodes[i] = to
	}
	return nodes
}

// divertReplica plans the replica of one node on another. That begins, changes or ends a diversion.
func divertReplica(p *topology.Partition, from, to string) {
	balanced := balancedNodes(p)
	nodes := replaceNode(p.Desired, from, to)
	if own := slices.Index(balanced, to); own >= 0 { // a node of the balanced plan returns to its own place
		vacated := slices.Index(nodes, to)
		nodes[own], nodes[vacated] = nodes[vacated], nodes[own]
	}
	var diverted []topology.Diversion
	for i, id := range nodes {
		if id != balanced[i] {
			diverted = append(diverted, topology.Diversion{From: balanced[i], To: id})
		}
	}
	setPlan(p, nodes, diverted)
}

// keepsZoneSpread reports whether a partition stays as safe from the loss of a zone as in the balanced
// plan, if the replica of one node is planned on another.
func keepsZoneSpread(m *topology.Map, p *topology.Partition, from, to string) bool {
	zonesBefore, mostBefore := zoneSpread(m, balancedNodes(p))
	zonesAfter, mostAfter := zoneSpread(m, replaceNode(p.Desired, from, to))
	return zonesAfter >= zonesBefore && mostAfter <= mostBefore
}

// zoneSpread returns the number of zones that the nodes are in, and the most nodes in one of them.
func zoneSpread(m *topology.Map, nodes []string) (zones, most int) {
	inZone := map[string]int{}
	for _, id := range nodes {
		if n := m.Node(id); n != nil {
			inZone[n.Zone]++
			most = max(most, inZone[n.Zone])
		}
	}
	return len(inZone), most
}

// diverter changes the plans of a draft until they fit the disks, as far as that is possible.
type diverter struct {
	draft *topology.Map
	space *Space
	// targets are the nodes that can receive replicas now, by ID.
	targets map[string]*topology.Node
	// roomy are the targets that may have room for a new replica.
	roomy []*topology.Node
	// partitions are those whose plan may change, largest first. Large ones free the most space per move.
	partitions []*topology.Partition
	// planned counts the planned replicas of each node.
	planned map[string]int
}

func newDiverter(draft *topology.Map, nodes []placement.Node, mayChange func(*topology.Partition) bool) *diverter {
	d := &diverter{draft: draft, space: PredictSpace(draft), targets: map[string]*topology.Node{}, planned: map[string]int{}}
	for _, placeable := range nodes {
		n := draft.Node(placeable.ID)
		if n == nil || !n.Alive || n.Draining || n.Stopping {
			continue
		}
		d.targets[n.ID] = n
		if !d.space.IsLow(n.ID) {
			d.roomy = append(d.roomy, n)
		}
	}
	for i := range draft.Partitions {
		p := &draft.Partitions[i]
		for _, id := range p.Desired {
			d.planned[id]++
		}
		// Without a replica to copy from, a new plan would free no space.
		if mayChange(p) && topology.LiveInSync(draft, p) > 0 {
			d.partitions = append(d.partitions, p)
		}
	}
	slices.SortStableFunc(d.partitions, func(a, b *topology.Partition) int {
		return cmp.Compare(d.space.sizes[b.Index], d.space.sizes[a.Index])
	})
	return d
}

func (d *diverter) run() {
	for _, p := range d.partitions {
		for _, diversion := range p.Diverted {
			if d.mayReturn(p, diversion) {
				d.move(p, diversion.To, diversion.From)
			}
		}
	}
	// Cancelling a copy wastes less than starting another one, so arriving replicas go first.
	d.shed(func(p *topology.Partition, nodeID string) bool { return !hasInSyncReplica(d.draft, p, nodeID) })
	d.shed(func(*topology.Partition, string) bool { return true })
}

func (d *diverter) mayReturn(p *topology.Partition, diversion topology.Diversion) bool {
	return d.targets[diversion.From] != nil &&
		d.space.shortfallWith(p, diversion.From) == noShortfall &&
		keepsZoneSpread(d.draft, p, diversion.To, diversion.From)
}

// shed diverts the selected replicas of each running node until that node is no longer low on space.
func (d *diverter) shed(selected func(p *topology.Partition, nodeID string) bool) {
	for _, p := range d.partitions {
		for _, from := range p.Desired {
			if !d.space.IsLow(from) || !d.draft.Node(from).Alive || !selected(p, from) || d.isPinned(p, from) {
				continue
			}
			if to := d.bestTarget(p, from); to != nil {
				d.move(p, from, to.ID)
			}
		}
	}
}

// isPinned reports whether a replica stays because an operator has moved it to this node. It leaves
// only after that move, and only if the node is full.
func (d *diverter) isPinned(p *topology.Partition, nodeID string) bool {
	isMoving := slices.ContainsFunc(p.Members, func(c topology.Member) bool { return !slices.Contains(p.Desired, c.Node) })
	return slices.Contains(p.Pinned, nodeID) && (isMoving || !d.space.isFull(nodeID))
}

// bestTarget returns the node that takes a replica from a node that is low on space, or nil.
func (d *diverter) bestTarget(p *topology.Partition, from string) *topology.Node {
	candidates := slices.Clone(d.roomy)
	for _, member := range p.InSync {
		if n := d.targets[member.Node]; n != nil {
			candidates = append(candidates, n)
		}
	}
	candidates = slices.DeleteFunc(candidates, func(n *topology.Node) bool {
		return slices.Contains(p.Desired, n.ID) || !d.mayTake(p, from, n.ID) || !keepsZoneSpread(d.draft, p, from, n.ID)
	})
	if len(candidates) == 0 {
		return nil
	}
	load := func(n *topology.Node) float64 { return float64(d.planned[n.ID]) / float64(n.Weight) }
	return slices.MinFunc(candidates, func(a, b *topology.Node) int {
		return cmp.Or(
			compareBool(hasInSyncReplica(d.draft, p, b.ID), hasInSyncReplica(d.draft, p, a.ID)),
			cmp.Compare(d.space.shortfallWith(p, a.ID), d.space.shortfallWith(p, b.ID)),
			cmp.Compare(load(a), load(b)),
			cmp.Compare(a.ID, b.ID),
		)
	})
}

// mayTake reports whether a node has room for a replica of a node that is low on space. After a copy,
// the target is a whole watermark above the source. So disks that fill together exchange nothing.
func (d *diverter) mayTake(p *topology.Partition, from, to string) bool {
	isFull := d.space.isFull(from)
	cancelsCopy := hasInSyncReplica(d.draft, p, to) && !hasInSyncReplica(d.draft, p, from)
	switch shortfall := d.space.shortfallWith(p, to); {
	case shortfall == noShortfall:
		return true
	case cancelsCopy:
		return isFull || d.space.canKeep(p, to)
	default:
		return isFull && shortfall == belowAmple
	}
}

func (d *diverter) move(p *topology.Partition, from, to string) {
	divertReplica(p, from, to)
	d.space.count(p, from, -1)
	d.space.count(p, to, 1)
	d.planned[from]--
	d.planned[to]++
}

func hasInSyncReplica(m *topology.Map, p *topology.Partition, nodeID string) bool {
	member, ok := m.CurrentMember(p, nodeID)
	return ok && p.IsInSync(member)
}
