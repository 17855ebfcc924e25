package topology

import (
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
)

// A node is assigned minCopiesPerNode new replicas at a time, or 1/copyRounds of its share if that is more.
// Each round costs all nodes a pass over the map, so their number must not grow with the partitions.
const (
	minCopiesPerNode = 8
	copyRounds       = 32
)

// copiesPerNode limits the copies that are made on one node at the same time.
func copiesPerNode(m *Map) int {
	nodes := max(len(m.Nodes), 1)
	share := len(m.Partitions) * min(m.Config.ReplicationFactor, nodes) / nodes
	return max(minCopiesPerNode, share/copyRounds)
}

// Move is one pending change that brings a partition closer to its planned nodes.
type Move struct {
	// Partition is the ID of the partition, and Index its number.
	Partition string `json:"partition"`
	Index     int    `json:"index"`
	// Kind says what happens: Node gets a copy, becomes the primary, or deletes its
	// copy.
	Kind placement.StepKind `json:"kind"`
	Node string             `json:"node"`
	// From is the node that the data is copied from, or the current primary. It is ""
	// if there is none.
	From string `json:"from,omitempty"`
	// Waiting says why the move is waiting. It is "" while the move is in progress.
	Waiting string `json:"waiting,omitempty"`
}

// Moves returns the pending moves in the order of the partitions, or nil if every
// partition is on its planned nodes.
func (m *Map) Moves() []Move {
	s := Situation(m)
	next := make(map[placement.Step]bool)
	for _, step := range placement.Next(s) {
		next[step] = true
	}
	making := make(map[string]int)
	for _, p := range s.Partitions {
		for _, c := range p.Copies {
			if c.Present && !c.Ready {
				making[c.Node]++
			}
		}
	}
	var out []Move
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if len(p.Members) == 0 || Settled(m, p) {
			continue
		}
		v := moveView{m: m, p: p, making: making, next: next}
		out = append(out, v.copies()...)
		out = append(out, v.handOver()...)
		out = append(out, v.releases()...)
	}
	return out
}

// PendingCopies returns, by node ID, the indexes of the partitions that each running node has yet to
// receive. The cluster starts only some of these copies at a time.
func (m *Map) PendingCopies() map[string][]int {
	pending := map[string][]int{}
	for i := range m.Partitions {
		v := moveView{m: m, p: &m.Partitions[i]}
		for _, id := range v.p.Desired {
			if n := m.Node(id); n != nil && n.Alive && len(v.p.Members) > 0 && !v.complete(id) {
				pending[id] = append(pending[id], i)
			}
		}
		for _, c := range v.p.Members {
			if m.Present(c) && !v.p.IsInSync(c) && !slices.Contains(v.p.Desired, c.Node) {
				pending[c.Node] = append(pending[c.Node], i)
			}
		}
	}
	return pending
}

// moveView derives the pending moves of one partition.
type moveView struct {
	m      *Map
	p      *Partition
	making map[string]int
	// next has the steps that the controller takes next.
	next map[placement.Step]bool
}

func (v moveView) isNext(kind placement.StepKind, node string) bool {
	return v.next[placement.Step{Partition: v.p.Index, Kind: kind, Node: node}]
}

func (v moveView) move(kind placement.StepKind, node, from, waiting string) Move {
	return Move{Partition: v.p.ID, Index: v.p.Index, Kind: kind, Node: node, From: from, Waiting: waiting}
}

func (v moveView) complete(node string) bool {
	c, ok := v.m.CurrentMember(v.p, node)
	return ok && v.p.IsInSync(c) && v.m.Present(c)
}

// awaited returns why a move waits for the incomplete replica on a node.
func (v moveView) awaited(id string) string {
	if n := v.m.Node(id); n == nil || !n.Alive {
		return id + " is down"
	}
	return id + " must receive its replica first"
}

func (v moveView) copies() []Move {
	source := ""
	if n := CopySource(v.m, v.p); n != nil {
		source = n.ID
	}
	var out []Move
	for _, id := range slices.Concat(v.p.Desired, v.unplanned()) {
		if !v.complete(id) {
			out = append(out, v.move(placement.StepCopy, id, source, v.copyWaits(id, source)))
		}
	}
	return out
}

// unplanned returns the running nodes that keep a replica outside the plan for now, for example as
// a substitute for a node that is down.
func (v moveView) unplanned() (ids []string) {
	for _, c := range v.p.Members {
		if v.m.Present(c) && !slices.Contains(v.p.Desired, c.Node) && !v.isNext(placement.StepRelease, c.Node) {
			ids = append(ids, c.Node)
		}
	}
	return ids
}

func (v moveView) copyWaits(id, source string) string {
	n := v.m.Node(id)
	_, assigned := v.m.CurrentMember(v.p, id)
	switch {
	case n == nil || !n.Alive:
		return id + " is down"
	case source == "":
		return "no in-sync replica is available"
	case assigned, v.isNext(placement.StepCopy, id):
		return ""
	case CopiesPaused(v.m, v.p):
		return "moves are paused"
	case v.making[id] >= copiesPerNode(v.m):
		return fmt.Sprintf("%s must first finish one of its %d assigned migrations", id, v.making[id])
	default:
		return "another move of this partition must finish first, or " + id + " has no free migration slot"
	}
}

func (v moveView) handOver() []Move {
	wanted := PlannedPrimary(v.p)
	if wanted == "" || wanted == v.p.Primary {
		return nil
	}
	waiting := ""
	switch n := v.m.Node(v.p.Primary); {
	case !v.complete(wanted):
		waiting = v.awaited(wanted)
	case n == nil || !n.Alive:
		waiting = "there is no primary to hand over"
	case v.m.Paused:
		waiting = "moves are paused"
	}
	return []Move{v.move(placement.StepHandOver, wanted, v.p.Primary, waiting)}
}

func (v moveView) releases() []Move {
	missing := ""
	for _, id := range v.p.Desired {
		if missing == "" && !v.complete(id) {
			missing = id
		}
	}
	var out []Move
	for _, c := range v.p.Members {
		if slices.Contains(v.p.Desired, c.Node) && copyName(v.m, c) == c.Node {
			continue
		}
		waiting := ""
		switch {
		case c.Node == v.p.Primary:
			waiting = c.Node + " is still the primary"
		case len(v.p.InSync) == 1 && v.p.InSync[0] == c:
			waiting = "this is the last in-sync replica"
		case v.m.Paused:
			waiting = "moves are paused"
		case missing != "" && (!v.m.Present(c) || !v.isNext(placement.StepRelease, c.Node)):
			waiting = v.awaited(missing)
		}
		out = append(out, v.move(placement.StepRelease, c.Node, "", waiting))
	}
	return out
}

// Situation returns the map as the planner sees it, which is an internal package.
func Situation(m *Map) placement.Situation {
	s := placement.Situation{
		Partitions:    make([]placement.Progress, len(m.Partitions)),
		Present:       make(map[string]bool, len(m.Nodes)),
		CopiesPerNode: copiesPerNode(m),
		Paused:        m.Paused,
	}
	for _, n := range m.Nodes {
		s.Present[n.ID] = n.Alive
	}
	for i := range m.Partitions {
		s.Partitions[i] = progressOf(m, &m.Partitions[i])
	}
	return s
}

func progressOf(m *Map, p *Partition) placement.Progress {
	out := placement.Progress{Primary: -1}
	if len(p.Members) == 0 {
		return out
	}
	out.Wanted = p.Desired
	if CopiesPaused(m, p) { // the replication factor may have fallen since the pause froze the plan
		out.Wanted = p.Desired[:min(len(p.Desired), m.Config.ReplicationFactor)]
	}
	for i, c := range p.Members {
		if c.Node == p.Primary && p.IsInSync(c) {
			out.Primary = i
		}
		out.Copies = append(out.Copies, placement.Copy{Node: copyName(m, c), Ready: p.IsInSync(c), Present: m.Present(c)})
	}
	return out
}

// copyName is the node's ID, or a name that no node has if the copy is on a
// disk that the node has lost.
func copyName(m *Map, c Member) string {
	if n := m.Node(c.Node); n != nil && n.Store != c.Store {
		return c.Node + "/" + c.Store
	}
	return c.Node
}
