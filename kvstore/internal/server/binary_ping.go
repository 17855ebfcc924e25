package server

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
)

// Ping returns the routes if the map is newer than version. It asks a client to leave that has lost
// its permissions.
func (c *client) Ping(version uint64, idle bool) *binaryconn.Routes {
	if !idle || c.fromPeer {
		c.counted.SetBusy()
	} else {
		c.counted.SetIdle(time.Now())
	}
	if c.session.Check(api.RoleReadOnly) != nil || identity.Outdated(c.request) {
		c.served.Goodbye()
		return nil
	}
	m := c.server.core.Cluster.Map()
	if m.Version <= version {
		return nil
	}
	return routesOf(m)
}

// routesOf returns what a client needs to send each request to a node that can serve it.
func routesOf(m *clusterkit.Map) *binaryconn.Routes {
	routes := &binaryconn.Routes{Version: m.Version, Cluster: m.ClusterUUID, Hash: m.Config.Hash}
	for _, n := range m.Nodes {
		routes.Nodes = append(routes.Nodes, binaryconn.Node{ID: n.ID, Addr: n.IP, Alive: n.Alive, Zone: n.Zone})
	}
	for _, p := range m.Partitions {
		primary := slices.IndexFunc(m.Nodes, func(n clusterkit.Node) bool { return n.ID == p.Primary })
		routes.Primaries = append(routes.Primaries, primary)
		routes.Followers = append(routes.Followers, followersOf(m, &p))
	}
	return routes
}

// followersOf returns the indexes of the nodes that have an in-sync replica of a partition, are not its
// primary, and are not about to stop.
func followersOf(m *clusterkit.Map, p *clusterkit.Partition) []int {
	followers := []int{}
	for _, member := range p.InSync {
		if member.Node != p.Primary && m.Present(member) && !m.Node(member.Node).Stopping {
			followers = append(followers, slices.IndexFunc(m.Nodes, func(n clusterkit.Node) bool { return n.ID == member.Node }))
		}
	}
	return followers
}
