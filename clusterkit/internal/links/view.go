package links

import (
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// View is the network as one node knows it. It is immutable.
type View struct {
	// Reports has the servers that are known to run, including this one. A server that no other
	// one hears is down, and its links do not count.
	Reports map[string]Report
	Voters  []string
	// Leader is the Raft leader, or "".
	Leader string
	// Map may be nil.
	Map *topology.Map
}

// servers is a set of servers, sorted.
type servers []string

func (s servers) has(server string) bool {
	_, found := slices.BinarySearch(s, server)
	return found
}

// only returns the servers that match.
func (s servers) only(match func(server string) bool) servers {
	var matching servers
	for _, server := range s {
		if match(server) {
			matching = append(matching, server)
		}
	}
	return matching
}

func (s servers) without(others ...string) servers {
	return s.only(func(server string) bool { return !slices.Contains(others, server) })
}

// nodeSet is a set of node IDs.
type nodeSet map[string]bool

func (s servers) nodes() nodeSet {
	nodes := make(nodeSet, len(s))
	for _, server := range s {
		nodes[raftnode.NodeIDOf(server)] = true
	}
	return nodes
}

// count returns how many of the members are on these nodes.
func (s nodeSet) count(members []topology.Member) (n int) {
	for _, member := range members {
		if s[member.Node] {
			n++
		}
	}
	return n
}

func (v *View) running() servers { return slices.Sorted(maps.Keys(v.Reports)) }

// badLinks lists, for each server, the servers at the other ends of its bad links.
type badLinks map[string][]string

// add records a link for both its ends.
func (b badLinks) add(one, other string) {
	if one != other && !slices.Contains(b[one], other) {
		b[one] = append(b[one], other)
		b[other] = append(b[other], one)
	}
}

// cuts returns the links between running servers that fail in at least one direction.
func (v *View) cuts() badLinks {
	cuts := badLinks{}
	for server, report := range v.Reports {
		for _, other := range report.Unreachable {
			if _, runs := v.Reports[other]; runs {
				cuts.add(server, other)
			}
		}
	}
	return cuts
}

// slowLinks returns the links between running servers that at least one end calls slow.
func (v *View) slowLinks() badLinks {
	slow := badLinks{}
	v.addSlowLinks(slow, 0)
	return slow
}

// uselessLinks returns the cuts, and the slow links over which a node could not keep its lease.
func (v *View) uselessLinks() badLinks {
	useless := v.cuts()
	if v.Map != nil {
		v.addSlowLinks(useless, v.Map.Config.LeaseDuration/2)
	}
	return useless
}

func (v *View) addSlowLinks(to badLinks, minRoundTrip time.Duration) {
	for server, report := range v.Reports {
		for _, link := range report.Slow {
			other, runs := v.Reports[link.Server]
			intended := (report.Distant || other.Distant) && !link.Loses
			if runs && !intended && link.RoundTrip >= minRoundTrip {
				to.add(server, link.Server)
			}
		}
	}
}

// hasMajority reports whether a set of servers can elect a Raft leader.
func (v *View) hasMajority(set servers) bool {
	votes := 0
	for _, voter := range v.Voters {
		if set.has(voter) {
			votes++
		}
	}
	return votes > len(v.Voters)/2
}

// copies counts the partitions that a set of servers could serve alone.
type copies struct {
	// complete partitions have an in-sync copy in the set.
	complete int
	// writable partitions also have enough established replicas there to accept writes, once these have caught up.
	writable int
}

func (v *View) copiesIn(set servers) (count copies) {
	if v.Map == nil {
		return count
	}
	nodes := set.nodes()
	for i := range v.Map.Partitions {
		p := &v.Map.Partitions[i]
		if nodes.count(p.InSync) == 0 {
			continue
		}
		count.complete++
		if nodes.countEstablished(p, v.Map.Config.ReplicationFactor) >= v.Map.Config.MinInSync {
			count.writable++
		}
	}
	return count
}

// countEstablished counts the members on these nodes that are in sync, or probably only have to catch up. It
// omits the learners that a move has added beyond the replication factor, because they start empty.
func (s nodeSet) countEstablished(p *topology.Partition, replicationFactor int) (n int) {
	for i, member := range p.Members { // oldest first
		if s[member.Node] && (i < replicationFactor || p.IsInSync(member)) {
			n++
		}
	}
	return n
}

// hasSession reports whether the map shows a server as up.
func (v *View) hasSession(server string) bool {
	if v.Map == nil {
		return false
	}
	n := v.Map.Node(raftnode.NodeIDOf(server))
	return n != nil && n.Alive && n.RaftID == server
}
