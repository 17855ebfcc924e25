package degraded

import (
	"cmp"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Set has the verdict of each degraded node, by node ID. It is immutable, and may be nil.
type Set map[string]Verdict

// Has reports whether a node is degraded.
func (s Set) Has(node string) bool { return s.severity(node) > healthy }

// Nodes returns the IDs of the degraded nodes, sorted.
func (s Set) Nodes() []string { return slices.Sorted(maps.Keys(s)) }

// With returns the nodes that are degraded for a reason, sorted.
func (s Set) With(reason Reason) []string {
	return slices.DeleteFunc(s.Nodes(), func(node string) bool { return s[node].Reason != reason })
}

// Running returns the verdicts of the nodes that are up, sorted by node. The map may be nil.
func (s Set) Running(m *topology.Map) (verdicts []Verdict) {
	if m == nil {
		return nil
	}
	for _, id := range s.Nodes() {
		if s.ReasonOf(m, id) != "" {
			verdicts = append(verdicts, s[id])
		}
	}
	return verdicts
}

// ReasonOf returns why a node is degraded, or "" if it is healthy or down.
func (s Set) ReasonOf(m *topology.Map, node string) Reason {
	if n := m.Node(node); n == nil || !n.Alive {
		return ""
	}
	return s[node].Reason
}

func (s Set) severity(node string) severity { return s[node].Reason.severity() }

// MayLead reports whether a node is fit to be the primary of a partition: no planned in-sync replica
// is on a healthier node. So a partition whose replicas are all degraded still has a primary.
func (s Set) MayLead(m *topology.Map, p *topology.Partition, node string) bool {
	if !s.Has(node) {
		return true
	}
	return !slices.ContainsFunc(p.InSync, func(c topology.Member) bool {
		return Stays(m, c) && slices.Contains(p.Desired, c.Node) && s.severity(c.Node) < s.severity(node)
	})
}

// PlannedPrimary returns the node that should lead a partition, or "" before the first plan. If the first
// node of the plan is degraded, another planned one takes its place, so that a move can end.
func (s Set) PlannedPrimary(m *topology.Map, p *topology.Partition) string {
	first := topology.PlannedPrimary(p)
	if s.MayLead(m, p, first) {
		return first
	}
	if slices.Contains(p.Desired, p.Primary) {
		return p.Primary
	}
	for _, node := range p.Desired {
		if isInSync(m, p, node) && s.MayLead(m, p, node) {
			return node
		}
	}
	return p.Primary
}

// Successor returns the best of the candidates for the role of the primary: the one on the healthiest
// node, and among those the one that leads the fewest partitions. There must be a candidate.
func (s Set) Successor(candidates []topology.Member, leads map[string]int) topology.Member {
	return slices.MinFunc(candidates, func(a, b topology.Member) int {
		return cmp.Or(
			cmp.Compare(s.severity(a.Node), s.severity(b.Node)),
			cmp.Compare(leads[a.Node], leads[b.Node]),
		)
	})
}

// CountPrimaries returns the number of partitions that each node leads.
func CountPrimaries(m *topology.Map) map[string]int {
	leads := make(map[string]int)
	for i := range m.Partitions {
		leads[m.Partitions[i].Primary]++
	}
	return leads
}

// Spared returns the nodes for which the writes of a partition should not wait. The partition
// keeps its MinInSync healthiest replicas, and all that are no worse than those. For speed alone, it
// also keeps half of its replicas.
//
// For example, MinInSync is 2, a is healthy, b is slow and c has a full disk. Only c is spared.
// If a fails, none is.
func (s Set) Spared(m *topology.Map, p *topology.Partition) (nodes []string) {
	return s.spared(m, p, max(1, m.Config.MinInSync))
}

// KeptByDB returns how many in-sync replicas a DB keeps when it spares others. That is two even with a
// MinInSync of 1, because its replicas may be in memory, where one crash would lose the last one.
func KeptByDB(m *topology.Map) int { return max(2, m.Config.MinInSync) }

// SparedByDB is [Set.Spared] with the limit of [KeptByDB].
func (s Set) SparedByDB(m *topology.Map, p *topology.Partition) (nodes []string) {
	if len(s) == 0 || topology.LiveInSync(m, p) < 2 {
		return nil
	}
	return s.spared(m, p, KeptByDB(m))
}

func (s Set) spared(m *topology.Map, p *topology.Partition, needed int) (nodes []string) {
	if len(s) == 0 || s.holdUpDrain(m, p) {
		return nil
	}
	var available []severity
	for _, c := range p.Members {
		// A healthy learner may still be empty, whereas a degraded one only has to catch up.
		if Stays(m, c) && (p.IsInSync(c) || s.Has(c.Node)) {
			available = append(available, s.severity(c.Node))
		}
	}
	if len(available) <= needed {
		return nil
	}
	slices.Sort(available)
	tolerated := available[needed-1]
	if half := (len(p.Desired) + 1) / 2; half > needed && available[min(half, len(available))-1] == slow {
		tolerated = slow
	}
	for _, c := range p.Members {
		if s.severity(c.Node) > tolerated {
			nodes = append(nodes, c.Node)
		}
	}
	return nodes
}

// Avoided is [Set.Spared] for a primary that knows which replicas respond. If the partition needs some
// of its slow replicas, it returns all of these, and leaves the choice to the primary.
func (s Set) Avoided(m *topology.Map, p *topology.Partition) (nodes []string) {
	if spared := s.Spared(m, p); len(spared) > 0 || s.holdUpDrain(m, p) {
		return spared
	}
	for _, c := range p.Members {
		if s.severity(c.Node) == slow {
			nodes = append(nodes, c.Node)
		}
	}
	return nodes
}

// holdUpDrain reports whether a drain waits only for degraded nodes. The old replica is released when all
// planned ones are in sync, so these nodes must be in sync for a moment. Any other move waits for them
// as for dead nodes, because it would give up a healthy replica.
func (s Set) holdUpDrain(m *topology.Map, p *topology.Partition) bool {
	isLeaving := func(c topology.Member) bool {
		return m.Present(c) && m.Node(c.Node).Draining && !slices.Contains(p.Desired, c.Node)
	}
	isMissing := func(node string) bool { return !isInSync(m, p, node) && s.ReasonOf(m, node) == "" }
	return !m.Paused && slices.ContainsFunc(p.InSync, isLeaving) &&
		slices.ContainsFunc(p.Desired, s.Has) && !slices.ContainsFunc(p.Desired, isMissing)
}

// isInSync reports whether a node is up, and has an in-sync replica of the partition.
func isInSync(m *topology.Map, p *topology.Partition, node string) bool {
	c, isMember := m.CurrentMember(p, node)
	return isMember && p.IsInSync(c) && m.Present(c)
}

// Absent returns the running nodes that placement should treat as down, because they do not
// serve as replicas. A node that is still in sync everywhere is not among them, unless it keeps
// failing. Neither is one that is low on space, which needs other nodes with free space.
func (s Set) Absent(m *topology.Map) (nodes []string) {
	for _, v := range s.Running(m) {
		if v.Reason == RepeatedFailures || v.Reason != LowSpace && !isInSyncEverywhere(m, v.Node) {
			nodes = append(nodes, v.Node)
		}
	}
	return nodes
}

// isInSyncEverywhere reports whether a node has replicas, and all are in sync.
func isInSyncEverywhere(m *topology.Map, node string) (hasReplicas bool) {
	for i := range m.Partitions {
		p := &m.Partitions[i]
		member, isMember := m.CurrentMember(p, node)
		if isMember && !p.IsInSync(member) {
			return false
		}
		hasReplicas = hasReplicas || isMember
	}
	return hasReplicas
}

// Stays reports whether a replica is on a node that is up, and is not about to stop.
func Stays(m *topology.Map, c topology.Member) bool {
	return m.Present(c) && !m.Node(c.Node).Stopping
}
