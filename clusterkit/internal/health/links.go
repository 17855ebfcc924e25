package health

import (
	"context"
	"net"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/links"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

func (h *Health) membership() links.Cluster {
	_, leader := h.Raft().LeaderWithID()
	cluster := links.Cluster{Leader: string(leader), Map: h.Map(), Joined: h.Registered()}
	for _, server := range h.AddressBook.Servers() {
		cluster.Servers = append(cluster.Servers, string(server.ID))
		if server.Suffrage == raft.Voter {
			cluster.Voters = append(cluster.Voters, string(server.ID))
		}
	}
	return cluster
}

// portsOf returns the addresses of a server. The one for HTTP is certain only if the map shows the
// same process, and matters only if the application calls other nodes there.
func (h *Health) portsOf(server, process string) (ports links.Ports) {
	if peer, err := h.AddressBook.ServerAddr(raft.ServerID(server)); err == nil {
		_, ports.Raft = raftnode.SplitPeerAddr(string(peer))
	}
	m := h.Map()
	if m == nil {
		return ports
	}
	if n := m.Node(raftnode.NodeIDOf(server)); n != nil {
		ports.HTTP = n.IP
		ports.NeedsHTTP = h.Dialer.CallsHTTP() && n.Process == process && !n.Stopping
		ports.MayListenLate = !h.Managed // replicas must listen from the start
	}
	return ports
}

// isUnresolved reports whether DNS fails for a name of a server.
func (h *Health) isUnresolved(server string) bool {
	ports := h.portsOf(server, "")
	return h.Dialer.Names.IsFailing(ports.Raft) || h.Dialer.Names.IsFailing(ports.HTTP)
}

func (h *Health) connectForPings(ctx context.Context, server string) (net.Conn, error) {
	peer, err := h.AddressBook.ServerAddr(raft.ServerID(server))
	if err != nil {
		return nil, err
	}
	return h.Ports.Streams.Dial(ctx, string(peer), raftnode.StreamControl)
}

// takeRole is called after each decision about the links. The session reads the role itself.
func (h *Health) takeRole(before, now *links.State) {
	h.followVerdicts(now.Role().Follows)
	switch role := now.Role(); {
	case role == before.Role():
	case role == links.Role{}:
		h.Log.Info("this node returns to the roles that it had given up because of its links")
	default:
		h.Log.Warn("this node gives up roles because of its links", "is_out", role.Out, "writes", role.Avoided, "raft_leadership", role.Follows, "links", now.Warnings())
	}
}

// yield makes one attempt to give the Raft leadership to one of the successors. If they are all too
// far away, it steps down instead. A transfer would take longer than an election, and with TLS its
// new connection would time out in every attempt.
func (h *Health) yield(ctx context.Context, r *raft.Raft, successors []string) error {
	if len(successors) == 0 {
		return nil
	}
	current := h.Links.State()
	near := slices.DeleteFunc(successors, func(server string) bool {
		return current.RoundTrip(server) >= raftnode.ElectionTimeout
	})
	if len(near) == 0 {
		h.Ports.Transport.StepDown(r.CurrentTerm())
		return nil
	}
	return h.Leadership.TransferTo(ctx, h.AddressBook, raft.ServerID(near[h.Leadership.Choose(len(near))]))
}

// CheckLinks fails while the links of this node keep it from serving keys that other nodes serve.
// The map may be nil.
func (h *Health) CheckLinks(m *topology.Map) httpapi.Check {
	current := h.Links.State()
	if current.Role().Out {
		return httpapi.Checked("links", false, "this node stays out of the cluster, because of a bad link to another node: see the warnings in /health/detailed")
	}
	primaries := slices.DeleteFunc(current.OutOfReach(), func(id string) bool { return !isLivePrimary(m, id) })
	return httpapi.Checked("links", len(primaries) == 0, "this node cannot reach the primaries on "+strings.Join(primaries, ", "))
}

func isLivePrimary(m *topology.Map, id string) bool {
	if m == nil || m.Node(id) == nil || !m.Node(id).Alive {
		return false
	}
	return slices.ContainsFunc(m.Partitions, func(p topology.Partition) bool { return p.Primary == id })
}
