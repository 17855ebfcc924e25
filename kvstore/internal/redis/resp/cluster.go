package resp

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// slots is the number of slots.
const slots = clusterkit.MaxPartitions

// slotRange is a range of slots with the same primary, from first to last
// inclusive.
type slotRange struct {
	first, last int
	primary     *clusterkit.Node
}

// PrimaryFunc returns the node of the map that serves a partition, or nil.
type PrimaryFunc func(*clusterkit.Map, *clusterkit.Partition) *clusterkit.Node

func primaryInMap(m *clusterkit.Map, p *clusterkit.Partition) *clusterkit.Node {
	return m.Node(p.Primary)
}

// ranges returns the slots that have a primary, in order. Adjacent slots with the
// same primary form one range.
func ranges(m *clusterkit.Map, primary PrimaryFunc) (all []slotRange) {
	if m == nil {
		return nil
	}
	for i := range m.Partitions {
		n := primary(m, &m.Partitions[i])
		if n == nil {
			continue
		}
		first, last := firstSlot(i, len(m.Partitions)), firstSlot(i+1, len(m.Partitions))-1
		if k := len(all) - 1; k >= 0 && all[k].primary == n && all[k].last == first-1 {
			all[k].last = last
		} else {
			all = append(all, slotRange{first, last, n})
		}
	}
	return all
}

// firstSlot returns the lowest slot of a partition. The partition of a slot is slot
// * count / 16384.
func firstSlot(partition, count int) int { return (partition*slots + count - 1) / count }

// idOf converts the ID of a node to the format that Redis uses, 40 hexadecimal
// digits.
func idOf(node string) string {
	sum := sha1.Sum([]byte(node))
	return hex.EncodeToString(sum[:])
}

// clusterCommand implements CLUSTER.
func clusterCommand(c *client, a args) (reply, error) {
	m := c.server.opts.Map()
	switch strings.ToLower(string(a[1])) {
	case "keyslot":
		return message.Number(slotOf(a[2])), nil
	case "info":
		return text(clusterState(m)), nil
	}
	if m == nil { // a client would remember an empty list of slots, and not ask another node
		return reply{}, errNoMap
	}
	v := viewOf(m, c.server.opts.Node, c.arrival, c.server.opts.Primary)
	if v.OneShard && !v.AsOne {
		v.mergeShards(c.conn.RemoteAddr())
	}
	if command.Is(a[1], "MYID") {
		return message.Value(idOf(v.self)), nil
	}
	markClusterClient(c)
	switch {
	case command.Is(a[1], "SLOTS") && usesFollowers(c, v):
		return v.slotsWithFollowers(m, c.server.opts.Primary), nil
	case command.Is(a[1], "SLOTS"):
		return v.slots(), nil
	case command.Is(a[1], "SHARDS"):
		return v.shards(), nil
	default:
		return text(v.nodeLines()), nil
	}
}

// view is what CLUSTER tells one client.
type view struct {
	Layout
	self    string
	version uint64
	nodes   []clusterkit.Node
	ranges  []slotRange
	// replicas are the nodes that appear as replicas of the only shard, if there is just one.
	replicas []*clusterkit.Node
}

func viewOf(m *clusterkit.Map, self string, a Arrival, primary PrimaryFunc) view {
	v := view{Layout: LayoutFor(m, self, a), self: self, version: m.Version, nodes: m.Nodes, ranges: ranges(m, primary)}
	if own := m.Node(self); v.AsOne { // the client can reach another node with each connection, so all give one ID
		v.self = m.ClusterUUID
		v.nodes = []clusterkit.Node{{ID: v.self, Alive: true, Services: own.Services}}
		v.ranges = []slotRange{{0, slots - 1, &v.nodes[0]}}
	}
	return v
}

// mergeShards gives all slots to one master, which forwards the commands. The other nodes become its
// replicas, so that the client knows where to ask if the master fails. The master depends only on the map
// and the client's host. So all nodes name the same one, and clients on different hosts use different ones.
func (v *view) mergeShards(client net.Addr) {
	usable := slices.DeleteFunc(v.ranges, func(r slotRange) bool { return !r.primary.Alive || v.Endpoint(r.primary).Port == 0 })
	if len(usable) == 0 {
		v.ranges = nil
		return
	}
	host, _, _ := net.SplitHostPort(client.String()) // an address without a host also gets a slot
	slot := clusterkit.Slot(host)
	i := slices.IndexFunc(usable, func(r slotRange) bool { return r.last >= slot })
	master := usable[max(i, 0)].primary
	v.ranges = []slotRange{{0, slots - 1, master}}

	listed := map[Endpoint]bool{v.Endpoint(master): true}
	for i := range v.nodes {
		n := &v.nodes[i]
		if e := v.Endpoint(n); n.Alive && e.Port != 0 && !listed[e] {
			listed[e] = true
			v.replicas = append(v.replicas, n)
		}
	}
}

// masters returns the nodes that the client sees as masters.
func (v view) masters() (masters []*clusterkit.Node) {
	if v.OneShard && len(v.ranges) == 1 {
		return []*clusterkit.Node{v.ranges[0].primary}
	}
	for i := range v.nodes {
		masters = append(masters, &v.nodes[i])
	}
	return masters
}

// slots lists no followers of partitions: see [usesFollowers].
func (v view) slots() reply {
	all := message.List()
	for _, r := range v.ranges {
		entry := replyOf(r.first, r.last, v.address(r.primary))
		for _, n := range v.replicas {
			entry.Items = append(entry.Items, v.address(n))
		}
		all.Items = append(all.Items, entry)
	}
	return all
}

// address returns a node as CLUSTER SLOTS lists it.
func (v view) address(n *clusterkit.Node) reply {
	e := v.Endpoint(n)
	return replyOf(e.Host, e.Port, idOf(n.ID))
}

func (v view) shards() reply {
	shards := message.List()
	for _, master := range v.masters() {
		var own []any
		for _, r := range rangesOf(v.ranges, master) {
			own = append(own, r.first, r.last)
		}
		nodes := message.List(v.shardNode(master, "master"))
		for _, n := range v.replicas {
			nodes.Items = append(nodes.Items, v.shardNode(n, "replica"))
		}
		shards.Items = append(shards.Items, mapOf("slots", replyOf(own...), "nodes", nodes))
	}
	return shards
}

// shardNode returns a node as CLUSTER SHARDS lists it.
func (v view) shardNode(n *clusterkit.Node, role string) reply {
	e := v.Endpoint(n)
	health := "online"
	if !n.Alive {
		health = "failed"
	}
	return mapOf("id", idOf(n.ID), "port", e.Port, "ip", e.Host, "endpoint", e.Host, "role", role, "replication-offset", 0, "health", health)
}

func rangesOf(all []slotRange, n *clusterkit.Node) (own []slotRange) {
	for _, r := range all {
		if r.primary == n {
			own = append(own, r)
		}
	}
	return own
}

// nodeLines returns the answer to CLUSTER NODES: one line for each node, with the
// slots that it serves.
func (v view) nodeLines() string {
	var b strings.Builder
	for _, master := range v.masters() {
		b.WriteString(v.nodeLine(master, "master", "-"))
		for _, n := range v.replicas {
			b.WriteString(v.nodeLine(n, "slave", idOf(master.ID)))
		}
	}
	return b.String()
}

func (v view) nodeLine(n *clusterkit.Node, role, masterID string) string {
	flags, link := role, "connected"
	if n.ID == v.self {
		flags = "myself," + role
	}
	if !n.Alive {
		flags, link = flags+",fail", "disconnected"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s@0 %s %s 0 0 %d %s", idOf(n.ID), v.Endpoint(n), flags, masterID, v.version, link)
	for _, r := range rangesOf(v.ranges, n) {
		fmt.Fprintf(&b, " %d-%d", r.first, r.last)
	}
	b.WriteByte('\n')
	return b.String()
}

func clusterState(m *clusterkit.Map) string {
	state, served, failed, serving, nodes := "ok", 0, 0, map[string]bool{}, 0
	if m != nil {
		nodes = len(m.Nodes)
	}
	for _, r := range ranges(m, primaryInMap) {
		if n := r.last - r.first + 1; r.primary.Alive {
			served += n
			serving[r.primary.ID] = true
		} else {
			failed += n
		}
	}
	if served < slots {
		state = "fail"
	}
	return fmt.Sprintf("cluster_enabled:1\r\ncluster_state:%s\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%d\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:%d\r\ncluster_known_nodes:%d\r\ncluster_size:%d\r\n",
		state, served+failed, served, failed, nodes, len(serving))
}
