package placement

import (
	"fmt"
	"maps"
	"slices"
)

// prices weigh the two aims of a plan against each other.
type prices struct {
	// copy is the cost of a replica on a node that does not have it yet.
	copy int32
	// guest is the cost of a replica outside the home team of its partition.
	guest int32
}

// pricesToTry goes from the plan with the fewest guests to the one with the fewest copies.
var pricesToTry = []prices{{copy: 1, guest: 3}, {copy: 1, guest: 1}, {copy: 4, guest: 1}}

// chooseInTeams is like [cluster.chooseReplicas], but gives each partition a home team, and prefers
// its nodes. The limits of nodes and zones stay the same. If limited, it copies at most 1.5 times
// the minimum.
//
// Teams can cost copies. For example, abc and def are two teams. Node g joins, and gets 3/7 of the
// partitions. When h and i have joined too, each team has a third. So g has had to give some replicas
// back, although a plan with fewer copies would have passed them on to h and i.
func (c *cluster) chooseInTeams(limited bool) ([][]int32, error) {
	cheapest, err := c.chooseReplicas()
	if err != nil || !c.hasUseForTeams() || slices.EqualFunc(cheapest, c.current, sameNodes) {
		return cheapest, err
	}
	homes, err := c.chooseHomes(c.formTeams())
	if err != nil {
		return nil, err
	}
	allowed := c.copiesFor(cheapest) * 3 / 2
	for _, price := range pricesToTry {
		replicas, err := c.chooseNear(homes, price)
		if err != nil || !limited || c.copiesFor(replicas) <= allowed {
			return replicas, err
		}
	}
	return cheapest, nil
}

// hasUseForTeams is false if all plans give a node the same peers, as with four nodes and three replicas.
func (c *cluster) hasUseForTeams() bool {
	return c.copies > 1 && len(c.nodes) > c.copies+1
}

func sameNodes[T int32 | string](a, b []T) bool {
	isMissing := func(node T) bool { return !slices.Contains(b, node) }
	return len(a) == len(b) && !slices.ContainsFunc(a, isMissing)
}

// copiesFor counts the replicas that do not exist yet.
func (c *cluster) copiesFor(replicas [][]int32) int {
	copies := 0
	for p, set := range replicas {
		for _, i := range set {
			if !slices.Contains(c.current[p], i) {
				copies++
			}
		}
	}
	return copies
}

// chooseHomes returns the home team of each partition. The teams divide the partitions by weight, so
// that as many replicas as possible are at home already. An incomplete team gets a whole share, which
// its later members then join.
func (c *cluster) chooseHomes(teams []team) ([]team, error) {
	n := network{
		need:     1,
		group:    make([]int32, len(teams)),
		groups:   []bounds{{1, 1}},
		nodes:    c.teamLevels(teams),
		keep:     make([][]int32, c.partitions),
		offers:   make([][]offer, c.partitions),
		anywhere: int32(c.copies),
	}
	teamOf := make([]int32, len(c.nodes))
	for t, members := range teams {
		for _, i := range members {
			teamOf[i] = int32(t)
		}
	}
	for p, set := range c.current {
		atHome := make(map[int32]int)
		for _, i := range set {
			atHome[teamOf[i]]++
		}
		for _, t := range slices.Sorted(maps.Keys(atHome)) {
			n.setCost(p, t, int32(c.copies-atHome[t]))
		}
	}
	f := newFlow(n)
	if err := f.solve(); err != nil {
		return nil, fmt.Errorf("choose home teams: %w", err)
	}
	homes := make([]team, c.partitions)
	for p, chosen := range f.chosen {
		homes[p] = teams[chosen[0]]
	}
	return homes, nil
}

// teamLevels returns how many partitions may have each team as their home.
func (c *cluster) teamLevels(teams []team) []bounds {
	total := int64(0)
	for _, t := range teams {
		total += int64(c.weightOf(t))
	}
	levels := make([]bounds, len(teams))
	for i, t := range teams {
		levels[i] = rounded(int64(c.partitions)*int64(c.weightOf(t)), total)
	}
	return levels
}

// chooseNear returns the replicas with the lowest sum of prices.
func (c *cluster) chooseNear(homes []team, price prices) ([][]int32, error) {
	n := network{
		need:     int32(c.copies),
		nodes:    c.replicaLevels(),
		keep:     make([][]int32, c.partitions),
		offers:   make([][]offer, c.partitions),
		anywhere: price.copy + price.guest,
	}
	n.group, n.groups = c.zoneGroups()
	for p, home := range homes {
		for _, i := range c.current[p] {
			if slices.Contains(home, i) {
				n.setCost(p, i, 0)
			} else {
				n.setCost(p, i, price.guest)
			}
		}
		for _, i := range home {
			if !slices.Contains(c.current[p], i) {
				n.setCost(p, i, price.copy)
			}
		}
	}
	f := newFlow(n)
	if err := f.solve(); err != nil {
		return nil, fmt.Errorf("choose replicas in teams: %w", err)
	}
	return f.chosen, nil
}
