package clustertest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// Node returns a running node, or nil while it is down.
func (c *Cluster) Node(id string) *clusterkit.ClusterKit {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.members[id]; m != nil && m.process != nil {
		return m.process.kit
	}
	return nil
}

// Application returns what [Config.Open] has returned for a running node, or nil while it is down.
func (c *Cluster) Application(id string) Application {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.members[id]; m != nil && m.process != nil {
		return m.process.app
	}
	return nil
}

// Nodes returns the running nodes, ordered by ID.
func (c *Cluster) Nodes() []*clusterkit.ClusterKit {
	c.mu.Lock()
	defer c.mu.Unlock()
	var nodes []*clusterkit.ClusterKit
	for _, id := range slices.Sorted(maps.Keys(c.members)) {
		if p := c.members[id].process; p != nil {
			nodes = append(nodes, p.kit)
		}
	}
	return nodes
}

// IDs returns the sorted IDs of all nodes, also of those that are down.
func (c *Cluster) IDs() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.members))
}

// Map returns the newest map that any running node has, or nil.
func (c *Cluster) Map() *clusterkit.Map {
	var newest *clusterkit.Map
	for _, node := range c.Nodes() {
		if m := node.Map(); m != nil && (newest == nil || m.Version > newest.Version) {
			newest = m
		}
	}
	return newest
}

// Clock returns the clock of a node. The clock stays the same when the node restarts.
func (c *Cluster) Clock(id string) *Clock {
	c.tb.Helper()
	return c.member(id).clock
}

// Dir returns the data directory of a node.
func (c *Cluster) Dir(id string) string {
	c.tb.Helper()
	return c.member(id).dir
}

// HTTPClient returns a client that is not on any node. It reaches the HTTP API of a
// node at its ID and port 8080, for example "http://node-1:8080/cluster". Cuts do not
// affect it, but pauses do.
func (c *Cluster) HTTPClient() *http.Client { return c.client }

// consensus is what a node says about Raft.
type consensus struct {
	State   string `json:"state"`
	Term    uint64 `json:"term"`
	Leader  string `json:"leader"`
	Servers []struct {
		ID    string `json:"id"`
		Voter bool   `json:"voter"`
	} `json:"servers"`
}

func consensusOf(node *clusterkit.ClusterKit) consensus {
	answer := httptest.NewRecorder()
	node.Handler().ServeHTTP(answer, identity.Admitted(httptest.NewRequest(http.MethodGet, "/consensus/stats", nil)))
	var out consensus
	// What cannot be read is no consensus.
	_ = json.Unmarshal(answer.Body.Bytes(), &out)
	return out
}

// votersOf returns the nodes that vote, as far as the node knows. A node that has returned with an
// empty disk does not, while Raft still lists its lost disk.
func votersOf(node *clusterkit.ClusterKit) []string {
	var voters []string
	m := node.Map()
	for _, server := range consensusOf(node).Servers {
		id, _, _ := strings.Cut(server.ID, "/")
		if server.Voter && !isLostDisk(m, id, server.ID) {
			voters = append(voters, id)
		}
	}
	return voters
}

// isLostDisk reports whether the map knows a node under another ID in Raft. The map may be nil.
func isLostDisk(m *clusterkit.Map, nodeID, raftID string) bool {
	if m == nil {
		return false
	}
	n := m.Node(nodeID)
	return n != nil && n.RaftID != raftID
}

// CurrentLeader returns the node that leads Raft in the highest term, or "" if none does.
func (c *Cluster) CurrentLeader() string {
	leader, term := "", uint64(0)
	for _, node := range c.Nodes() {
		if r := consensusOf(node); r.State == "Leader" && r.Term > term {
			leader, term = node.GetMyNodeID(), r.Term
		}
	}
	return leader
}

// Describe tells what the nodes are doing, and shows the newest map.
func (c *Cluster) Describe() string {
	var b strings.Builder
	for _, id := range c.IDs() {
		node := c.Node(id)
		if node == nil {
			fmt.Fprintf(&b, "%s: down\n", id)
			continue
		}
		fmt.Fprintf(&b, "%s: Raft %s, lease %t", id, strings.ToLower(consensusOf(node).State), node.HoldsLease())
		if m := node.Map(); m != nil {
			fmt.Fprintf(&b, ", map %d", m.Version)
		}
		if c.network.IsPaused(id) {
			b.WriteString(", paused until Resume")
		}
		if err := node.Err(); err != nil {
			fmt.Fprintf(&b, ", %v", err)
		}
		b.WriteByte('\n')
	}
	m := c.Map()
	if m == nil {
		return b.String() + "no node has a map"
	}
	fmt.Fprintf(&b, "map %d:\n", m.Version)
	for _, n := range m.Nodes {
		fmt.Fprintf(&b, "%s: incarnation %d, alive %t\n", n.ID, n.Incarnation, n.Alive)
	}
	for _, p := range m.Partitions {
		fmt.Fprintf(&b, "%s: epoch %d, primary %q, in sync %v, members %v, desired %v: %s\n",
			p.ID, p.Epoch, p.Primary, Nodes(p.InSync), Nodes(p.Members), p.Desired, p.Reason)
	}
	return b.String()
}

// Nodes returns the node IDs of the copies.
func Nodes(copies []clusterkit.Member) []string {
	ids := make([]string, len(copies))
	for i, c := range copies {
		ids[i] = c.Node
	}
	return ids
}
