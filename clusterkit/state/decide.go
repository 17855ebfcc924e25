package state

import (
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Placeable returns the nodes that copies may be placed on, sorted by ID. These are the
// nodes that serve and are not drained, and absent nodes that keep their place.
//
// An absent node keeps its place while it is awaited: see [Absences]. A new leader awaits all absent
// nodes again, so the node must also still be in the plan. If the other nodes are too few for the
// replication factor, drained and absent nodes keep their copies.
func Placeable(m *topology.Map, attendance Attendance) []placement.Node {
	return placeable(m, func(n *topology.Node) bool {
		if slices.Contains(attendance.Awaited, n.ID) {
			return isPlanned(m, n.ID)
		}
		return n.Alive && !slices.Contains(attendance.Overdue, n.ID)
	})
}

// PlaceableIfAllReturn is like [Placeable], but assumes that all dead nodes return.
func PlaceableIfAllReturn(m *topology.Map) []placement.Node {
	return placeable(m, func(*topology.Node) bool { return true })
}

func placeable(m *topology.Map, keepsPlace func(*topology.Node) bool) []placement.Node {
	var nodes, degraded, drained, lost []placement.Node
	for i := range m.Nodes {
		n := &m.Nodes[i]
		place := placement.Node{ID: n.ID, Weight: n.Weight, Zone: n.Zone}
		switch {
		case !n.Alive && !keepsPlace(n), lacksOnlyCopies(m, n):
			lost = append(lost, place)
		case n.Draining:
			drained = append(drained, place)
		case !keepsPlace(n):
			degraded = append(degraded, place)
		default:
			nodes = append(nodes, place)
		}
	}
	spare := slices.Concat(degraded, drained, lost)
	if missing := m.Config.ReplicationFactor - len(nodes); missing > 0 {
		nodes = append(nodes, spare[:min(missing, len(spare))]...)
	}
	slices.SortFunc(nodes, func(a, b placement.Node) int { return strings.Compare(a.ID, b.ID) })
	return nodes
}

// lacksOnlyCopies reports whether a cluster without replicas waits for another store of the node.
// The node may run without its volume. Partitions that moved to it would vanish when the volume is
// mounted, so it gets none until that store returns or an operator accepts its loss.
func lacksOnlyCopies(m *topology.Map, n *topology.Node) bool {
	if m.Config.ReplicationFactor > 1 {
		return false
	}
	for i := range m.Partitions {
		for _, c := range m.Partitions[i].InSync {
			if c.Node == n.ID && c.Store != n.Store {
				return true
			}
		}
	}
	return false
}

// isPlanned reports whether the plan has a replica on the node, or has diverted one from it.
func isPlanned(m *topology.Map, nodeID string) bool {
	return slices.ContainsFunc(m.Partitions, func(p topology.Partition) bool {
		return slices.Contains(p.Desired, nodeID) || slices.Contains(balancedNodes(&p), nodeID)
	})
}

// NextMoves returns the steps that the controller can take now. It makes and releases
// copies, while each primary hands itself over. Nothing is released if no complete copy
// would be up. The awaited nodes are down, and keep each replica until it has a successor.
func NextMoves(m *topology.Map, attendance Attendance) []Step {
	var out []Step
	s := situationOf(m, attendance.Degraded)
	for _, step := range withShedReleases(m, placement.Next(s)) {
		p := &m.Partitions[step.Partition]
		next := Step{Partition: step.Partition, Epoch: p.Epoch, Version: p.Version}
		switch step.Kind {
		case placement.StepCopy:
			next.Learner = step.Node
		case placement.StepRelease:
			copies := s.Partitions[step.Partition].Copies // in the order of the members
			next.Release = p.Members[slices.IndexFunc(copies, func(c placement.Copy) bool { return c.Node == step.Node })]
			if !slices.ContainsFunc(withoutMember(p.InSync, next.Release), m.Present) {
				continue
			}
			if m.Present(next.Release) && endangered(m, withoutMember(p.InSync, next.Release)) {
				continue
			}
			if slices.Contains(attendance.Awaited, next.Release.Node) && topology.LiveInSync(m, p) < len(p.Desired) {
				continue
			}
			if m.Present(next.Release) && p.IsInSync(next.Release) && len(p.InSync) <= m.Config.MinInSync {
				continue // the plan is older than the configuration
			}
		case placement.StepHandOver:
			continue
		}
		out = append(out, next)
	}
	return out
}

// situationOf is [topology.Situation], in which the replicas that degraded nodes already have take no
// migration slots. They stay out of sync, so they would block all new copies to these nodes.
func situationOf(m *topology.Map, degraded []string) placement.Situation {
	s := topology.Situation(m)
	for _, p := range s.Partitions {
		for i, c := range p.Copies {
			isSpared := !c.Ready && slices.Contains(degraded, c.Node) && slices.Contains(p.Wanted, c.Node)
			if isSpared && len(p.Copies) == len(p.Wanted) {
				p.Copies[i].Present = false
			}
		}
	}
	return s
}

// ReviewInterval is the longest time between two reviews of the map.
const ReviewInterval = 500 * time.Millisecond

// PlanBasis is the input of a plan, apart from the previous plan.
type PlanBasis struct {
	Nodes    []placement.Node
	Replicas int
	Paused   bool
	// Requests is [Machine.PlanRequests].
	Requests uint64
}

// Equal reports whether both lead to the same plan.
func (b PlanBasis) Equal(other PlanBasis) bool {
	return slices.Equal(b.Nodes, other.Nodes) && b.Replicas == other.Replicas && b.Paused == other.Paused && b.Requests == other.Requests
}
