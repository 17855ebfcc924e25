package state

import (
	"cmp"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// SubstituteAfter is how long a partition stays below MinInSync before it gets substitutes. Within
// that time, the nodes detect a cut link, and the replicas that it has affected catch up.
const SubstituteAfter = 5 * time.Second

// Shortages tracks the partitions that accept no writes while some of their planned nodes are down.
//
// Such a partition cannot wait for the re-replication delay, so it gets substitutes: temporary
// replicas outside the plan. For example, a partition is planned on a, b and c, and both b and c go
// down. It is then copied to d and e. If b and c return, they catch up, and d and e are released.
// Otherwise the next plan starts from a, d and e.
//
// The zero value is ready for use.
type Shortages struct {
	// since is when each shortage was first seen, by partition index.
	since map[int]time.Duration
}

// Substitutes records the shortages in the map, and returns the steps that add substitutes now.
func (s *Shortages) Substitutes(m *topology.Map, now time.Duration) []Step {
	due := s.observe(m, now)
	if len(due) == 0 {
		return nil
	}
	hosts := newHosts(m)
	var steps []Step
	for _, p := range due {
		running := runningNodes(m, p)
		if len(running) >= len(p.Desired) {
			continue
		}
		if host := hosts.assign(p, running); host != nil {
			steps = append(steps, Step{Partition: p.Index, Epoch: p.Epoch, Version: p.Version, Learner: host.ID})
		}
	}
	return steps
}

// observe returns the partitions whose shortage has lasted for [SubstituteAfter].
func (s *Shortages) observe(m *topology.Map, now time.Duration) (due []*topology.Partition) {
	if s.since == nil {
		s.since = make(map[int]time.Duration)
	}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		since, known := s.since[i]
		switch {
		case !hasShortage(m, p):
			delete(s.since, i)
		case !known:
			s.since[i] = now
		case now-since >= SubstituteAfter:
			due = append(due, p)
		}
	}
	return due
}

// hasShortage reports whether a partition is below MinInSync, waits for a node that is down, and
// still has a replica to copy from.
func hasShortage(m *topology.Map, p *topology.Partition) bool {
	inSync := topology.LiveInSync(m, p)
	if inSync == 0 || inSync >= m.Config.MinInSync {
		return false
	}
	return slices.ContainsFunc(p.Desired, func(id string) bool {
		n := m.Node(id)
		return n != nil && !n.Alive
	})
}

// runningNodes returns the nodes that are up, and have a replica of the partition or are planned to get one.
func runningNodes(m *topology.Map, p *topology.Partition) (running []*topology.Node) {
	for i := range m.Nodes {
		n := &m.Nodes[i]
		_, isMember := CopyOn(p, n.ID, n.Store)
		if n.Alive && (isMember || slices.Contains(p.Desired, n.ID)) {
			running = append(running, n)
		}
	}
	return running
}

// hosts chooses the nodes for substitutes.
type hosts struct {
	nodes []topology.Node
	space *Space
	// replicas counts all replicas of each node, and learners those that are not in sync.
	replicas, learners map[string]int
	// paused counts the learners that a pause holds back. They do not count towards maxLearners.
	paused map[string]int
	// maxLearners limits the concurrent copies to one node.
	maxLearners int
}

func newHosts(m *topology.Map) *hosts {
	h := &hosts{
		nodes:       m.Nodes,
		space:       PredictSpace(m),
		replicas:    make(map[string]int),
		learners:    make(map[string]int),
		paused:      make(map[string]int),
		maxLearners: topology.Situation(m).CopiesPerNode,
	}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		for _, member := range p.Members {
			h.replicas[member.Node]++
			if p.IsInSync(member) {
				continue
			}
			h.learners[member.Node]++
			if topology.CopiesPaused(m, p) {
				h.paused[member.Node]++
			}
		}
	}
	return h
}

// assign chooses one more node for a partition that is on the running ones, and counts the new
// replica. It returns nil if no node can start a copy now.
func (h *hosts) assign(p *topology.Partition, running []*topology.Node) *topology.Node {
	var candidates []*topology.Node
	for i := range h.nodes {
		n := &h.nodes[i]
		hasSlot := h.learners[n.ID]-h.paused[n.ID] < h.maxLearners
		if n.Alive && !n.Stopping && hasSlot && !slices.Contains(running, n) {
			candidates = append(candidates, n)
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	inZone := make(map[string]int)
	for _, n := range running {
		inZone[n.Zone]++
	}
	host := slices.MinFunc(candidates, func(a, b *topology.Node) int {
		shortfallA, shortfallB := h.space.shortfallWith(p, a.ID), h.space.shortfallWith(p, b.ID)
		return cmp.Or(
			compareBool(shortfallA == belowReserve, shortfallB == belowReserve),
			compareBool(a.Draining, b.Draining),
			cmp.Compare(inZone[a.Zone], inZone[b.Zone]),
			compareBool(shortfallA == belowLow, shortfallB == belowLow),
			cmp.Compare(h.load(a), h.load(b)),
		)
	})
	h.replicas[host.ID]++
	h.learners[host.ID]++
	h.space.count(p, host.ID, 1)
	return host
}

// load returns the replicas of a node per unit of weight.
func (h *hosts) load(n *topology.Node) float64 {
	return float64(h.replicas[n.ID]) / float64(n.Weight)
}
