package links

import (
	"cmp"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// In a small cluster, each node pings all others. In a large one, the traffic would grow with the
// square of the nodes. There a node pings its neighbors, which are the servers that sessions and writes
// depend on. It visits the other servers in turn, and stays with those whose links are bad.

const (
	// maxMeshServers is the size up to which all servers are neighbors.
	maxMeshServers = 16
	// A node begins a visit in each visitEvery, and at once if a dial to the server is in trouble.
	visitEvery = time.Second
	// visitLasts is long enough to know the round trip of a link.
	visitLasts = roundTripWindow + Interval
	// maxVisits limits the links to servers that are no neighbors.
	maxVisits = 12
)

// isLarge reports whether nodes ping only some others.
func (c Cluster) isLarge() bool {
	return len(c.Servers) > maxMeshServers && c.Map != nil
}

// neighborhood chooses the servers that a node pings. Only [Monitor.Run] uses it.
type neighborhood struct {
	self string
	// replicaPeers are the IDs of the nodes that share a partition with this one in the map peersOf.
	replicaPeers nodeSet
	peersOf      *topology.Map
	// lastVisited is the server of the last visit in turn, which began at lastVisit.
	lastVisited string
	lastVisit   time.Time
}

// neighbors returns the servers that this node always pings. The relation is symmetric.
func (n *neighborhood) neighbors(c Cluster) map[string]bool {
	hasAll := !c.isLarge() || slices.Contains(c.Voters, n.self)
	if !hasAll {
		n.findReplicaPeers(c.Map)
	}
	neighbors := map[string]bool{}
	for _, server := range c.Servers {
		if hasAll || slices.Contains(c.Voters, server) || n.replicaPeers[raftnode.NodeIDOf(server)] {
			neighbors[server] = true
		}
	}
	delete(neighbors, n.self)
	return neighbors
}

func (n *neighborhood) findReplicaPeers(m *topology.Map) {
	if m == n.peersOf {
		return
	}
	n.peersOf = m
	n.replicaPeers = nodeSet{}
	self := raftnode.NodeIDOf(n.self)
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if _, isMember := p.MemberOf(self); !isMember {
			continue
		}
		for _, member := range p.Members {
			n.replicaPeers[member.Node] = true
		}
	}
}

// visits returns the servers to begin a visit to. troubled are the addresses of dials that have failed or
// hang, and isPinged reports whether a server has a link already.
func (n *neighborhood) visits(s *State, troubled []string, isPinged func(server string) bool, now time.Time) (visits []string) {
	if s.view.Map == nil {
		return nil
	}
	mayVisit := func(server string) bool { return server != n.self && s.view.isActive(server) && !isPinged(server) }
	if len(troubled) > 0 {
		for _, node := range s.view.Map.Nodes {
			isTroubled := slices.Contains(troubled, node.IP) || slices.Contains(troubled, node.RaftAddr)
			if isTroubled && mayVisit(node.RaftID) {
				visits = append(visits, node.RaftID)
			}
		}
	}
	// A cut to an active server already takes one of the two out. More would only lengthen the report.
	if len(visits) > 0 || now.Sub(n.lastVisit) < visitEvery || slices.ContainsFunc(s.own.Unreachable, s.view.isActive) {
		return visits
	}
	n.lastVisit = now
	candidates := s.view.running().only(mayVisit)
	if len(candidates) == 0 {
		return nil
	}
	// Each node begins after itself, so that they visit different servers.
	next, found := slices.BinarySearch(candidates, cmp.Or(n.lastVisited, n.self))
	if found {
		next++
	}
	n.lastVisited = candidates[next%len(candidates)]
	return []string{n.lastVisited}
}

// isActive reports whether a server runs, has a session, and is not about to give it up.
func (v *View) isActive(server string) bool {
	report, runs := v.Reports[server]
	return runs && !report.Role.Out && v.hasSession(server)
}

// prolongsVisit reports whether this node keeps its link to a server that is no neighbor.
func (s *State) prolongsVisit(l *link, now time.Time) bool {
	if now.Sub(l.began) < visitLasts {
		return true
	}
	_, runs := s.view.Reports[l.server]
	_, isSlow := s.own.slowLink(l.server)
	isBad := isSlow || !l.failsSince().IsZero() || !l.isHeard(now) || l.history.quality(now).lost > 0
	return runs && isBad
}
