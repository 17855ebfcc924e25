package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// AdviseOnCopies warns if the loss of one zone would destroy all copies of some partitions, or
// stop their writes. It judges the plan, which stays the same while copies move or a node restarts.
func AdviseOnCopies(m *topology.Map) []string {
	if !hasZones(m) {
		return nil
	}
	risks := risksOf(m)
	if len(risks) == 0 {
		return nil
	}
	fix := fixForCopies(m)
	if fix == "" {
		return nil // the nodes have just changed, and the next plan has no such risk
	}
	var losses []string
	for _, zone := range slices.Sorted(maps.Keys(risks)) {
		losses = append(losses, fmt.Sprintf("losing %s would leave %s", zoneName(zone), risks[zone].describe(m)))
	}
	return []string{strings.Join(losses, "; ") + ": " + fix}
}

// risk counts the partitions that the loss of one zone would harm.
type risk struct {
	// lost partitions would have no copy left. blocked ones would have some, but too few for writes.
	lost, blocked int
}

// risksOf returns the risk of each zone that has one. A single copy in a zone is no risk, because
// no plan could do better.
func risksOf(m *topology.Map) map[string]risk {
	risks := map[string]risk{}
	for i := range m.Partitions {
		planned := m.Partitions[i].Desired
		copies := voters.Zones{}
		for _, id := range planned {
			if n := m.Node(id); n != nil {
				copies[n.Zone]++
			}
		}
		for zone, inZone := range copies {
			left := len(planned) - inZone
			if inZone == 1 || left >= minInSync(m) {
				continue
			}
			r := risks[zone]
			if left == 0 {
				r.lost++
			} else {
				r.blocked++
			}
			risks[zone] = r
		}
	}
	return risks
}

func (r risk) describe(m *topology.Map) string {
	var parts []string
	if r.lost > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d partitions with no replicas", r.lost, len(m.Partitions)))
	}
	if r.blocked > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d partitions below min-in-sync %d", r.blocked, len(m.Partitions), minInSync(m)))
	}
	return strings.Join(parts, " and ")
}

// minInSync returns the number that applies when the plan is complete.
func minInSync(m *topology.Map) int { return max(m.Config.MinInSync, m.Config.PendingMinInSync) }

// fixForCopies returns the first thing that keeps the planner from spreading the copies, or "".
func fixForCopies(m *topology.Map) string {
	nodes := nodesWhere(m.Nodes, func(n topology.Node) bool { return !n.Draining })
	perZone := max(1, m.Config.ReplicationFactor-minInSync(m))
	places := 0
	for _, size := range zonesOf(nodes) {
		places += min(size, perZone)
	}
	replaced := nodesWhere(nodes, func(n topology.Node) bool { return !n.Alive && !isPlanned(m, n.ID) })
	switch {
	case places < m.Config.ReplicationFactor:
		return "add nodes in another zone"
	case len(replaced) > 0:
		return restart(replaced)
	case m.Paused:
		return "resume rebalancing (kvctl migration resume, or ResumeMoves)"
	default:
		return equalWeights(nodes, m.Config.ReplicationFactor)
	}
}

func isPlanned(m *topology.Map, nodeID string) bool {
	return slices.ContainsFunc(m.Partitions, func(p topology.Partition) bool { return slices.Contains(p.Desired, nodeID) })
}

// equalWeights says which weights give all zones the same share of the copies. It returns "" if they have that.
func equalWeights(nodes []topology.Node, replicas int) string {
	goal := "give all zones the same total weight"
	totals := map[string]int{}
	for _, n := range nodes {
		totals[n.Zone] += n.Weight
	}
	if distinct := slices.Compact(slices.Sorted(maps.Values(totals))); len(distinct) == 1 {
		if !wastesWeight(nodes, replicas) {
			return ""
		}
		goal = "use equal node weights within each zone"
	}
	zones := zonesOf(nodes)
	total, ok := commonTotal(zones)
	if !ok {
		return goal + ", by adding nodes or changing their weights (kvctl node weight, or SetWeight)"
	}
	var changes []string
	for _, zone := range sortedNames(zones) {
		weight := total / zones[zone]
		differing := nodesWhere(nodes, func(n topology.Node) bool { return n.Zone == zone && n.Weight != weight })
		switch {
		case len(differing) == 1:
			changes = append(changes, fmt.Sprintf("%d for %s", weight, differing[0].ID))
		case len(differing) > 1:
			changes = append(changes, fmt.Sprintf("%d for each node in %s", weight, zoneName(zone)))
		}
	}
	return fmt.Sprintf("%s. Add nodes to the smaller zones, or set the weight to %s (kvctl node weight, or SetWeight)", goal, strings.Join(changes, ", "))
}

// wastesWeight reports whether a node's weight asks for more than one copy of each partition, while
// its zone has a lighter node. The zone then gets fewer copies than its total suggests.
func wastesWeight(nodes []topology.Node, replicas int) bool {
	total := 0
	for _, n := range nodes {
		total += n.Weight
	}
	for _, heavy := range nodes {
		isLighter := func(n topology.Node) bool { return n.Zone == heavy.Zone && n.Weight < heavy.Weight }
		if heavy.Weight*replicas > total && slices.ContainsFunc(nodes, isLighter) {
			return true
		}
	}
	return false
}

// commonTotal returns the smallest weight that each zone can divide equally among its nodes. It
// returns false if a node would need more than the highest weight.
func commonTotal(zones voters.Zones) (int, bool) {
	sizes := slices.Sorted(maps.Values(zones))
	for weight := 1; weight <= state.MaxWeight; weight++ {
		total := weight * sizes[0]
		if !slices.ContainsFunc(sizes, func(size int) bool { return total%size != 0 }) {
			return total, true
		}
	}
	return 0, false
}
