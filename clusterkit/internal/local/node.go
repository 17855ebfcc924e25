// Package local describes the node in this process to the parts of the library, and orders its start and
// stop.
package local

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// Node is what all parts of a node share: who it is, and what it knows about the cluster. It decides
// nothing. Its fields are set before the start, except for RaftStore.
type Node struct {
	ID string
	// StoreID identifies the application's data, and Process this process.
	StoreID, Process string
	// DataDir is the path of Dir, as the options have it.
	DataDir string
	Dir     *datadir.Dir
	Clock   lease.Clock
	Log     *slog.Logger
	Life    *Lifecycle

	// State also has the maps of old protocol versions. Use [Node.Map] to get a map.
	State    *state.Machine
	Watchers *state.Watchers
	Session  *lease.Client
	// AddressBook has the addresses of the Raft servers, and Addresses those from before the start.
	AddressBook *raftnode.AddressBook
	Addresses   raftnode.AddressFile
	// RaftStore is nil until the start has opened it.
	RaftStore *raftnode.Store

	configured atomic.Pointer[topology.Node]
}

// Configure sets the result of [Node.Configured]. The start changes it if a port was 0.
func (n *Node) Configure(self topology.Node) { n.configured.Store(&self) }

// Configured describes this node as configured, without its session.
func (n *Node) Configured() *topology.Node { return n.configured.Load() }

// Map returns the newest map in which this program can serve, or nil.
func (n *Node) Map() *topology.Map { return Servable(n.State.Map()) }

// Servable returns the map, or nil if its protocol version is older than [protocol.OldestPeer].
//
// Raft replays such maps at a start, and an old cluster has one until it skips to the latest version.
// The node then behaves as if it had no map: it opens no session and serves nothing. So only the state
// machine and the skip have to know the older versions.
func Servable(m *topology.Map) *topology.Map {
	if m == nil || m.Protocol < protocol.OldestPeer {
		return nil
	}
	return m
}

// Watch delivers the current map and then newer ones, until the context ends or the node stops.
func (n *Node) Watch(ctx context.Context) <-chan *topology.Map { return n.Watchers.Watch(ctx) }

// Raft returns nil until Raft runs.
func (n *Node) Raft() *raft.Raft { return n.AddressBook.Raft.Load() }

// HoldsLease reports whether this node may act in the roles of its newest map.
func (n *Node) HoldsLease() bool { return n.MayAct(n.Map()) }

// MayAct reports whether this node may act in the roles that this map gives it.
func (n *Node) MayAct(m *topology.Map) bool {
	return n.Life.IsActive() && n.Session.HoldsIn(m)
}

// SessionRef returns the last session that this process has opened.
func (n *Node) SessionRef() state.Session {
	return state.Session{Node: n.ID, Incarnation: n.Session.Incarnation.Load()}
}

// Joined reports whether the map includes the start of this process's current session.
// A session of an earlier process can have the same incarnation if the data directory
// was reset to an earlier state.
func (n *Node) Joined(m *topology.Map) bool {
	return n.SessionRef().OpenIn(m) && m.Node(n.ID).Process == n.Process
}

// Registered reports whether this node's current session is open.
func (n *Node) Registered() bool {
	m := n.Map()
	return m != nil && n.Joined(m)
}

// AwaitMap waits until this node has a map. It returns early if the context or the node
// ends.
func (n *Node) AwaitMap(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	<-n.Watch(ctx)
}

// CheckRunning returns an error before the start and after the stop.
func (n *Node) CheckRunning() error {
	if n.Life.IsStopping() || n.Raft() == nil {
		return fmt.Errorf("%w: %w", fault.ErrNoLeader, fault.ErrStopped)
	}
	return nil
}

// ServerID returns the ID of this node in Raft.
func (n *Node) ServerID() string {
	return state.ServerID(n.ID, n.Dir.Identity().Store)
}

// ClusterUUID is "" until the node has joined for the first time.
func (n *Node) ClusterUUID() string { return n.Dir.Identity().ClusterUUID }

// GreetingName returns the name of the cluster on connections between nodes, or "" while the
// cluster is unknown.
func (n *Node) GreetingName() string {
	name := n.Dir.Identity().ClusterUUID
	if name != "" && n.Dir.Converted() {
		name += raftnode.ConvertedSuffix
	}
	return name
}

// Leader returns the node ID and the Raft address of the leader, or "" if this node
// does not know it.
func (n *Node) Leader() (id, addr string) {
	r := n.Raft()
	if r == nil {
		return "", ""
	}
	peer, server := r.LeaderWithID()
	_, addr = raftnode.SplitPeerAddr(string(peer))
	return raftnode.NodeIDOf(string(server)), addr
}

// AppliedIndex returns that of Raft, or 0 before the start.
func (n *Node) AppliedIndex() uint64 {
	if r := n.Raft(); r != nil {
		return r.AppliedIndex()
	}
	return 0
}

// MinMapVersion returns a map version that every node with a session has reached.
func (n *Node) MinMapVersion() uint64 { return n.Session.MinMapVersion.Load() }
