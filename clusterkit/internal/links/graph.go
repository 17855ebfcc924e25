package links

import "slices"

// graph has the bad links within a set of servers, from which servers can be removed. It names servers
// by their indexes in names.
type graph struct {
	names servers
	// links has the other ends of each server's bad links, and degree counts those that are members.
	links   [][]int
	degree  []int
	removed []bool
}

func newGraph(names servers, bad badLinks) *graph {
	g := &graph{names: names, links: make([][]int, len(names)), degree: make([]int, len(names)), removed: make([]bool, len(names))}
	for i, name := range names {
		g.links[i] = names.indexes(bad[name])
		g.degree[i] = len(g.links[i])
	}
	return g
}

// indexes returns the positions of those names that the set has.
func (s servers) indexes(names []string) (indexes []int) {
	for _, name := range names {
		if i, found := slices.BinarySearch(s, name); found {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func (g *graph) remove(server int) {
	g.removed[server] = true
	for _, other := range g.links[server] {
		g.degree[other]--
	}
}

func (g *graph) restore(server int) {
	g.removed[server] = false
	for _, other := range g.links[server] {
		g.degree[other]++
	}
}

// members returns those of some servers that are not removed.
func (g *graph) members(some []int) []int {
	return slices.DeleteFunc(slices.Clone(some), func(server int) bool { return g.removed[server] })
}

func (g *graph) memberNames() servers {
	names := make(servers, 0, len(g.names))
	for i, name := range g.names {
		if !g.removed[i] {
			names = append(names, name)
		}
	}
	return names
}

// worst returns the first member with the most bad links to other members, and whether any has one.
func (g *graph) worst() (worst int, found bool) {
	most := 0
	for server, degree := range g.degree {
		if degree > most && !g.removed[server] {
			worst = server
			most = degree
		}
	}
	return worst, most > 0
}
