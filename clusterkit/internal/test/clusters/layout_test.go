package clusters_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// layout puts all nodes of a cluster on one host, so that a node can get any address. That
// includes the earlier address of another node.
type layout struct {
	t    *testing.T
	host *memnet.Host
	// http and raft have the addresses on which each node starts next.
	http, raft map[string]string
	// joins has the nodes in the JoinAddr of each node. A node that is missing has none.
	joins map[string][]string
}

// newLayout returns a layout in which the other nodes join node-1.
func newLayout(t *testing.T, ids ...string) *layout {
	host := memnet.ForTest(t).Attach("shared")
	return newLayoutOn(t, host, ids...)
}

// newLayoutOn is like newLayout, for a second cluster on a host.
func newLayoutOn(t *testing.T, host *memnet.Host, ids ...string) *layout {
	l := &layout{t: t, host: host, http: map[string]string{}, raft: map[string]string{}, joins: map[string][]string{}}
	l.move(ids...)
	for _, id := range ids[1:] {
		l.joins[id] = ids[:1]
	}
	return l
}

// config returns the configuration of a cluster with this layout.
func (l *layout) config() clustertest.Config {
	config := fewPartitions()
	config.Nodes = len(l.http)
	config.Options = l.set
	return config
}

// set is an Options function for clustertest.
func (l *layout) set(o *clusterkit.Options) {
	var joinAddrs []string
	for _, id := range l.joins[o.NodeID] {
		joinAddrs = append(joinAddrs, l.http[id])
	}
	o.Network = l.host
	o.HTTPAddr = l.http[o.NodeID]
	o.RaftAddr = l.raft[o.NodeID]
	o.JoinAddr = strings.Join(joinAddrs, ",")
}

// move gives addresses that were never used to the nodes, for their next start.
func (l *layout) move(ids ...string) {
	for _, id := range ids {
		l.http[id] = l.unusedAddr()
		l.raft[id] = l.unusedAddr()
	}
}

func (l *layout) unusedAddr() string {
	listener, err := l.host.Listen("tcp", ":0")
	succeeds(l.t, err)
	defer listener.Close()
	return listener.Addr().String()
}

// waitMoved waits until every node is ready and knows the addresses of all others. The cluster
// must then accept a change.
func (l *layout) waitMoved(c *clustertest.Cluster) {
	l.t.Helper()
	c.WaitReady()
	c.WaitFor("the new addresses", func(m *clusterkit.Map) bool {
		return !slices.ContainsFunc(c.IDs(), func(id string) bool {
			n := m.Node(id)
			return !n.Alive || n.RaftAddr != l.raft[id] || n.IP != l.http[id]
		})
	})
	if err := c.Node("node-3").SetMetadata(l.t.Context(), "moved", "yes"); err != nil {
		l.t.Errorf("the cluster takes no changes: %v", err)
	}
}

// waitRecorded waits until all nodes vote and have recorded each other's addresses, so that they
// find each other after a restart.
func (l *layout) waitRecorded(c *clustertest.Cluster) {
	l.t.Helper()
	c.Eventually("voters whose addresses are recorded", func() bool {
		for _, ck := range c.Nodes() {
			servers := inside(ck).AddressBook.Servers()
			recorded := inside(ck).Addresses.Load()
			for _, s := range servers {
				id, _, _ := strings.Cut(string(s.ID), "/")
				if recorded[string(s.ID)] != l.raft[id] || s.Suffrage != raft.Voter {
					return false
				}
			}
			if len(servers) != len(l.raft) {
				return false
			}
		}
		return true
	})
}

// inMovableCluster runs a test with three nodes that have ManagedReplication and know each
// other's addresses. They restart without a JoinAddr, unless the test sets one.
func inMovableCluster(t *testing.T, test func(t *testing.T, c *clustertest.Cluster, l *layout)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := newLayout(t, three...)
		c := newManagedCluster(t, l.config())
		l.waitRecorded(c)
		clear(l.joins)
		test(t, c, l)
	})
}
