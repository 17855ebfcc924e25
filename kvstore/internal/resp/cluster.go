package resp

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/node"
)

// slots is the number of slots.
const slots = clusterkit.MaxPartitions

// slotRange is a range of slots with the same primary, from first to last
// inclusive.
type slotRange struct {
	first, last int
	primary     *clusterkit.Node
}

// ranges returns the slots that have a primary, in order. Adjacent slots with the
// same primary form one range.
func ranges(m *clusterkit.Map) (all []slotRange) {
	if m == nil {
		return nil
	}
	for i := range m.Partitions {
		n := m.Node(m.Partitions[i].Primary)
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

// endpoint returns the host and the port at which a node accepts cluster clients, or 0 if
// it does not. An empty host stands for the one that the client has connected to.
func (c *client) endpoint(n *clusterkit.Node) (host string, port int) {
	if n == nil {
		return "", 0
	}
	host, portText, _ := net.SplitHostPort(cmp.Or(n.Services[ClusterService], n.Services[Service]))
	port, _ = strconv.Atoi(portText)
	if c.translated {
		host = ""
	}
	return host, port
}

// idOf converts the ID of a node to the format that Redis uses, 40 hexadecimal
// digits.
func idOf(node string) string {
	sum := sha1.Sum([]byte(node))
	return hex.EncodeToString(sum[:])
}

// knowsSlots reports whether the client goes to the primaries itself. For others, this node forwards
// the commands.
func (c *client) knowsSlots() bool { return c.caller.Elsewhere == node.Redirect }

// elsewhere returns an error if the client has to send commands for the key to another
// node.
func (c *client) elsewhere(key []byte) error {
	m := c.server.opts.Map()
	if m == nil || !c.knowsSlots() {
		return nil
	}
	primary := m.Partitions[slotOf(key)*len(m.Partitions)/slots].Primary
	if primary == "" || primary == c.server.opts.Node {
		return nil
	}
	return refusal(c.wording(api.ErrNotPrimary.With("primary", primary), key))
}

// cluster implements CLUSTER.
func (c *client) cluster(a args) (reply, error) {
	m := c.server.opts.Map()
	switch strings.ToLower(string(a[1])) {
	case "keyslot":
		return message.Number(slotOf(a[2])), nil
	case "myid":
		return message.Value(idOf(c.server.opts.Node)), nil
	case "info":
		return text(clusterState(m)), nil
	}
	switch c.caller.Elsewhere = node.Redirect; {
	case command.Is(a[1], "SLOTS"):
		return c.slots(m), nil
	case command.Is(a[1], "SHARDS"):
		return c.shards(m), nil
	default:
		return text(c.nodeLines(m)), nil
	}
}

// slots lists only primaries, because other replicas do not serve clients.
func (c *client) slots(m *clusterkit.Map) reply {
	all := message.List()
	for _, r := range ranges(m) {
		host, port := c.endpoint(r.primary)
		all.Items = append(all.Items, replyOf(r.first, r.last, replyOf(host, port, idOf(r.primary.ID))))
	}
	return all
}

func (c *client) shards(m *clusterkit.Map) reply {
	shards, all := message.List(), ranges(m)
	for i := 0; m != nil && i < len(m.Nodes); i++ {
		n := &m.Nodes[i]
		var own []any
		for _, r := range rangesOf(all, n) {
			own = append(own, r.first, r.last)
		}
		host, port := c.endpoint(n)
		health := "online"
		if !n.Alive {
			health = "failed"
		}
		shards.Items = append(shards.Items, mapOf("slots", replyOf(own...), "nodes", replyOf(
			mapOf("id", idOf(n.ID), "port", port, "ip", host, "endpoint", host, "role", "master", "replication-offset", 0, "health", health))))
	}
	return shards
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
func (c *client) nodeLines(m *clusterkit.Map) string {
	if m == nil {
		return ""
	}
	var b strings.Builder
	all := ranges(m)
	for i := range m.Nodes {
		n := &m.Nodes[i]
		flags, link := "master", "connected"
		if n.ID == c.server.opts.Node {
			flags = "myself,master"
		}
		if !n.Alive {
			flags, link = flags+",fail", "disconnected"
		}
		host, port := c.endpoint(n)
		fmt.Fprintf(&b, "%s %s:%d@0 %s - 0 0 %d %s", idOf(n.ID), host, port, flags, m.Version, link)
		for _, r := range rangesOf(all, n) {
			fmt.Fprintf(&b, " %d-%d", r.first, r.last)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

func clusterState(m *clusterkit.Map) string {
	state, served, failed, serving, nodes := "ok", 0, 0, map[string]bool{}, 0
	if m != nil {
		nodes = len(m.Nodes)
	}
	for _, r := range ranges(m) {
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
