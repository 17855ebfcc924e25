package links

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Decide returns the roles of the servers that should leave work to others.
//
// It chooses the best [clique], which is a set of servers that all reach each other. The other
// servers stay out. Within that clique it chooses the best one without slow links, and the rest is
// avoided. A clique needs a majority of the voters. If there is none, standing aside would not help,
// and no server does.
func Decide(v *View) map[string]Role {
	roles := map[string]Role{}
	running := v.running()
	cuts := v.uselessLinks()
	connected := v.bestClique(running, cuts)
	if connected == nil {
		return roles
	}
	if fast := v.bestClique(connected, v.slowLinks()); fast != nil {
		for _, server := range connected.without(fast...) {
			roles[server] = Role{Avoided: true, Follows: true}
		}
	}
	for _, server := range running.without(connected...) {
		needed := v.hasLastCopy(server, connected)
		roles[server] = Role{Out: !needed, Avoided: true, Follows: true}
		if needed {
			v.chooseLeaderFor(server, cuts, roles)
		}
	}
	return roles
}

// hasLastCopy reports whether the members lack a partition that the server has.
func (v *View) hasLastCopy(server string, members servers) bool {
	joined := append(slices.Clone(members), server)
	return v.copiesIn(joined).complete > v.copiesIn(members).complete
}

// chooseLeaderFor keeps the Raft leadership from the servers that cannot renew the session of a
// needed one, if some voter can renew all sessions.
func (v *View) chooseLeaderFor(needed string, cuts badLinks, roles map[string]Role) {
	reachesAll := func(voter string) bool {
		_, runs := v.Reports[voter]
		return runs && len(cuts[voter]) == 0
	}
	if !slices.ContainsFunc(v.Voters, reachesAll) {
		return
	}
	for _, server := range cuts[needed] {
		role := roles[server]
		role.Follows = true
		roles[server] = role
	}
}

// IsSpare reports whether the servers that are not out can do without this one. They need a quorum,
// and MinInSync in-sync replicas of each of its partitions. Learners do not count, because they
// may still be empty.
func (v *View) IsSpare(server string) bool {
	others := v.running().only(func(other string) bool { return other != server && !v.Reports[other].Role.Out })
	if !v.hasMajority(others) {
		return false
	}
	if v.Map == nil {
		return true
	}
	nodes := others.nodes()
	needsServer := func(p topology.Partition) bool {
		_, isMember := p.MemberOf(raftnode.NodeIDOf(server))
		return isMember && nodes.count(p.InSync) < v.Map.Config.MinInSync
	}
	return !slices.ContainsFunc(v.Map.Partitions, needsServer)
}

// maxCliques limits the search, whose effort can double with each bad link. It tries large cliques first.
const maxCliques = 256

// bestClique returns the best subset of the candidates that has a majority and no bad link, or nil.
func (v *View) bestClique(candidates servers, bad badLinks) servers {
	var best *clique
	tried := 0
	var search func(members servers)
	search = func(members servers) {
		if tried >= maxCliques || !v.hasMajority(members) {
			return
		}
		worst, found := members.worst(bad)
		if found { // either it leaves, or the other ends of its bad links do
			search(members.without(worst))
			search(members.without(bad[worst]...))
			return
		}
		tried++
		if c := v.rate(members); best == nil || c.compare(best) > 0 {
			best = c
		}
	}
	search(candidates)
	if best == nil {
		return nil
	}
	return best.members
}

// worst returns the server with the most bad links within the set, and whether any has one.
func (s servers) worst(bad badLinks) (worst string, found bool) {
	most := 0
	for _, server := range s {
		if count := len(servers(bad[server]).only(s.has)); count > most {
			worst, most = server, count
		}
	}
	return worst, most > 0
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
