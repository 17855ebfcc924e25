package clusterkit

import (
	"context"
	"net"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/links"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/internal/degraded"
)

// newMonitor returns the monitor of this node's links.
func newMonitor(ck *ClusterKit) *links.Monitor {
	return links.NewMonitor(links.Node{
		Server:  ck.serverID(),
		Process: ck.process,
		Distant: ck.opts.Distant,
		Cluster: ck.membership,
		Ports:   ck.portsOf,
		Connect: ck.connectForPings,
		Dialer:  ck.dialer,

		Degraded:           degraded.MonitorOf(ck),
		Unresolved:         ck.isUnresolved,
		ReReplicationDelay: ck.opts.ReReplicationDelay,
	})
}

func (ck *ClusterKit) membership() links.Cluster {
	_, leader := ck.addressBook.Raft.Load().LeaderWithID()
	cluster := links.Cluster{Leader: string(leader), Map: ck.Map(), Joined: ck.registered()}
	for _, server := range ck.addressBook.Servers() {
		cluster.Servers = append(cluster.Servers, string(server.ID))
		if server.Suffrage == raft.Voter {
			cluster.Voters = append(cluster.Voters, string(server.ID))
		}
	}
	return cluster
}

// portsOf returns the addresses of a server. The one for HTTP is certain only if the map shows the
// same process, and matters only if the application calls other nodes there.
func (ck *ClusterKit) portsOf(server, process string) (ports links.Ports) {
	if peer, err := ck.addressBook.ServerAddr(raft.ServerID(server)); err == nil {
		_, ports.Raft = raftnode.SplitPeerAddr(string(peer))
	}
	m := ck.Map()
	if m == nil {
		return ports
	}
	if n := m.Node(raftnode.NodeIDOf(server)); n != nil {
		ports.HTTP = n.IP
		ports.NeedsHTTP = ck.callsHTTP.Load() && n.Process == process && !n.Stopping
		ports.MayListenLate = !ck.opts.ManagedReplication // replicas must listen from the start
	}
	return ports
}

func (ck *ClusterKit) connectForPings(ctx context.Context, server string) (net.Conn, error) {
	peer, err := ck.addressBook.ServerAddr(raft.ServerID(server))
	if err != nil {
		return nil, err
	}
	return ck.net.streams.Dial(ctx, string(peer), raftnode.StreamControl)
}

// takeRole is called after each decision about the links. The session reads the role itself.
func (ck *ClusterKit) takeRole(before, now *links.State) {
	ck.followVerdicts(now.Role().Follows)
	switch role := now.Role(); {
	case role == before.Role():
	case role == links.Role{}:
		ck.log.Info("this node returns to the roles that it had given up because of its links")
	default:
		ck.log.Warn("this node gives up roles because of its links", "session", role.Out, "writes", role.Avoided, "raft_leadership", role.Follows, "links", now.Warnings())
	}
}

// yield makes one attempt to give the Raft leadership to one of the successors. If they are all too
// far away, it steps down instead. A transfer would take longer than an election, and with TLS its
// new connection would time out in every attempt.
func (ck *ClusterKit) yield(ctx context.Context, r *raft.Raft, successors []string) error {
	if len(successors) == 0 {
		return nil
	}
	current := ck.links.State()
	near := slices.DeleteFunc(successors, func(server string) bool {
		return current.RoundTrip(server) >= raftnode.ElectionTimeout
	})
	if len(near) == 0 {
		ck.controller.transport.StepDown(r.CurrentTerm())
		return nil
	}
	return ck.controller.transferLeadershipTo(ctx, r, raft.ServerID(near[ck.leadership.Choose(len(near))]))
}

// wantsSession reports whether the process of a session responds to this node's pings, and does not
// stay out because of its links.
func (ck *ClusterKit) wantsSession(session state.Session) bool {
	n := ck.Map().Node(session.Node)
	return n != nil && ck.links.WantsSession(n.RaftID, n.Process)
}

// checkLinks fails while the links of this node keep it from serving keys that other nodes serve.
// The map may be nil.
func (ck *ClusterKit) checkLinks(m *Map) httpapi.Check {
	current := ck.links.State()
	if current.Role().Out {
		return httpapi.Checked("links", false, "this node stays out of the cluster, because of a bad link to another node: see the warnings in /health/detailed")
	}
	primaries := slices.DeleteFunc(current.OutOfReach(), func(id string) bool { return !isLivePrimary(m, id) })
	return httpapi.Checked("links", len(primaries) == 0, "this node cannot reach the primaries on "+strings.Join(primaries, ", "))
}

func isLivePrimary(m *Map, id string) bool {
	if m == nil || m.Node(id) == nil || !m.Node(id).Alive {
		return false
	}
	return slices.ContainsFunc(m.Partitions, func(p Partition) bool { return p.Primary == id })
}
