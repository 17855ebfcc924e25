package links

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
)

// The effort of the search can double with each bad link, so it ends after maxCliques cliques or maxSplits
// decisions about a server. It tries large cliques first.
const (
	maxCliques = 256
	maxSplits  = 8192
)

// bestClique returns the best subset of the candidates that has a majority and no bad link, or nil.
func (v *View) bestClique(candidates servers, bad badLinks) servers {
	s := cliqueSearch{view: v, graph: newGraph(candidates, bad), voters: candidates.indexes(v.Voters)}
	s.search()
	if s.best == nil {
		return nil
	}
	return s.best.members
}

// cliqueSearch is the state of [View.bestClique].
type cliqueSearch struct {
	view            *View
	graph           *graph
	voters          []int
	best            *clique
	cliques, splits int
}

// search rates the cliques within the present members of the graph.
func (s *cliqueSearch) search() {
	if s.cliques >= maxCliques || s.splits >= maxSplits || len(s.graph.members(s.voters)) <= len(s.view.Voters)/2 {
		return
	}
	if worst, found := s.graph.worst(); found { // either it leaves, or the other ends of its bad links do
		s.splits++
		s.searchWithout([]int{worst})
		s.searchWithout(s.graph.members(s.graph.links[worst]))
		return
	}
	s.cliques++
	if c := s.view.rate(s.graph.memberNames()); s.best == nil || c.compare(s.best) > 0 {
		s.best = c
	}
}

func (s *cliqueSearch) searchWithout(leaving []int) {
	for _, server := range leaving {
		s.graph.remove(server)
	}
	s.search()
	for _, server := range leaving {
		s.graph.restore(server)
	}
}

// clique is a set of servers without bad links among them, with the counts by which it is ranked.
// For example, if only the link between a and b is cut, a and c form a clique, and so do b and c.
type clique struct {
	members servers
	copies
	// lossless counts the members whose links mostly lose no packets.
	lossless int
	// active counts the members that have a session and have not stood aside.
	active int
	// leads is 1 if the Raft leader is a member.
	leads int
}

func (v *View) rate(members servers) *clique {
	c := &clique{members: members, copies: v.copiesIn(members)}
	for _, server := range members {
		report := v.Reports[server]
		if !report.Lossy {
			c.lossless++
		}
		if v.hasSession(server) && !report.Role.Avoided && !report.Health.IsDegraded(raftnode.NodeIDOf(server)) {
			c.active++
		}
		if server == v.Leader {
			c.leads = 1
		}
	}
	return c
}

// compare is positive if c is better. Of two cliques that serve equally well, the one that changes
// the fewest roles wins, so a choice stays once it is made.
func (c *clique) compare(other *clique) int {
	return cmp.Or(
		cmp.Compare(c.complete, other.complete),
		cmp.Compare(c.writable, other.writable),
		cmp.Compare(len(c.members), len(other.members)),
		cmp.Compare(c.lossless, other.lossless),
		cmp.Compare(c.active, other.active),
		cmp.Compare(c.leads, other.leads),
		slices.Compare(other.members, c.members),
	)
}
