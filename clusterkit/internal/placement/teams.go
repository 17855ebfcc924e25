package placement

import (
	"cmp"
	"maps"
	"slices"
)

// team is a set of nodes that should hold the same partitions. A complete team has one node for each
// replica. Each node is in one team.
type team []int32

// formTeams divides the nodes into teams. It stores nothing, because the current replicas show the
// teams of the last plan: nodes that share the most partitions come together first. Then the
// incomplete teams take the nodes that are left, so that a replacement fills the gap of a lost node.
func (c *cluster) formTeams() []team {
	b := newTeamBuilder(c)
	for _, pair := range c.closestPairs() {
		b.merge(pair[0], pair[1])
	}
	incomplete := slices.DeleteFunc(b.teams(), func(t team) bool { return len(t) == c.copies })
	slices.SortStableFunc(incomplete, func(x, y team) int {
		return cmp.Or(cmp.Compare(c.weightOf(y), c.weightOf(x)), cmp.Compare(len(y), len(x)))
	})
	for i, t := range incomplete {
		for _, other := range incomplete[i+1:] {
			b.merge(t[0], other[0])
		}
	}
	return b.teams()
}

// closestPairs returns the pairs of nodes that share partitions, those with the most first.
func (c *cluster) closestPairs() [][2]int32 {
	shared := make(map[[2]int32]int)
	for _, set := range c.current {
		for slot, i := range set {
			for _, j := range set[:slot] {
				shared[[2]int32{min(i, j), max(i, j)}]++
			}
		}
	}
	return slices.SortedFunc(maps.Keys(shared), func(x, y [2]int32) int {
		return cmp.Or(cmp.Compare(shared[y], shared[x]), slices.Compare(x[:], y[:]))
	})
}

// weightOf returns the weight of the smallest node in a team, which limits what all of them can hold.
func (c *cluster) weightOf(t team) int {
	weight := MaxWeight
	for _, i := range t {
		weight = min(weight, c.nodes[i].Weight)
	}
	return weight
}

// teamBuilder merges teams, as long as one partition could be on all their nodes.
type teamBuilder struct {
	size   int
	group  []int32
	groups []bounds
	teamOf []team // by node
}

// newTeamBuilder begins with one team for each node.
func newTeamBuilder(c *cluster) *teamBuilder {
	b := &teamBuilder{size: c.copies, teamOf: make([]team, len(c.nodes))}
	b.group, b.groups = c.zoneGroups()
	for i := range b.teamOf {
		b.teamOf[i] = team{int32(i)}
	}
	return b
}

// merge unites the teams of two nodes, if that is allowed.
func (b *teamBuilder) merge(i, j int32) {
	if len(b.teamOf[i])+len(b.teamOf[j]) > b.size || slices.Contains(b.teamOf[i], j) {
		return
	}
	merged := slices.Concat(b.teamOf[i], b.teamOf[j])
	if !b.fitsZones(merged) {
		return
	}
	for _, member := range merged {
		b.teamOf[member] = merged
	}
}

// fitsZones reports whether a team has at most the allowed nodes in each zone, and enough vacancies
// for the zones in which it has too few.
func (b *teamBuilder) fitsZones(t team) bool {
	inGroup := make([]int32, len(b.groups))
	for _, i := range t {
		inGroup[b.group[i]]++
	}
	missing := 0
	for g, allowed := range b.groups {
		if inGroup[g] > allowed.max {
			return false
		}
		missing += int(max(allowed.min-inGroup[g], 0))
	}
	return len(t)+missing <= b.size
}

func (b *teamBuilder) teams() []team {
	var teams []team
	for i, t := range b.teamOf {
		if t[0] == int32(i) {
			teams = append(teams, t)
		}
	}
	return teams
}

// HasOnlyTeams reports whether all partitions of each node are on the same nodes.
func HasOnlyTeams(plan [][]string) bool {
	firstSet := make(map[string][]string)
	for _, set := range plan {
		for _, id := range set {
			if firstSet[id] == nil {
				firstSet[id] = set
			}
			if !sameNodes(set, firstSet[id]) {
				return false
			}
		}
	}
	return true
}
