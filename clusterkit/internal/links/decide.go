package links

import (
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
	withLastCopies := v.holdersOfMissing(connected)
	for _, server := range running.without(connected...) {
		needed := withLastCopies[raftnode.NodeIDOf(server)]
		roles[server] = Role{Out: !needed, Avoided: true, Follows: true}
		if needed {
			v.chooseLeaderFor(server, cuts, roles)
		}
	}
	return roles
}

// holdersOfMissing returns the nodes with an in-sync replica of a partition that the members lack.
func (v *View) holdersOfMissing(members servers) nodeSet {
	holders := nodeSet{}
	if v.Map == nil {
		return holders
	}
	nodes := members.nodes()
	for i := range v.Map.Partitions {
		inSync := v.Map.Partitions[i].InSync
		if nodes.count(inSync) > 0 {
			continue
		}
		for _, member := range inSync {
			holders[member.Node] = true
		}
	}
	return holders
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
