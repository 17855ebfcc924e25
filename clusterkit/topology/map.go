// Package topology describes a cluster as its nodes see it: the nodes, the partitions, and
// which node has which copy. Applications get a [Map] from the module's root package, which has
// the same types under the same names.
package topology

import (
	"cmp"
	"slices"
	"time"
)

// Config is the configuration that all nodes of a cluster share. It is set when the
// cluster is created, and replicated with the map.
type Config struct {
	// ClusterName names the cluster. A node that sets another name cannot join. Default
	// "clusterkit".
	ClusterName string `json:"cluster_name"`
	// PartitionCount is the number of partitions, 1 to 16384. It can never be changed.
	// Default 16.
	PartitionCount int `json:"partition_count"`
	// ReplicationFactor is the number of copies of each partition, including the
	// primary. While there are fewer nodes, there are fewer copies. Default 3.
	ReplicationFactor int `json:"replication_factor"`
	// MinInSync is the minimum number of in-sync copies of a partition that accepts
	// writes. Default: min(2, ReplicationFactor). Without Options.ManagedReplication, a
	// cluster begins with 1. The default applies once the application uses a DB or
	// Replicate, and every partition has had two copies.
	MinInSync int `json:"min_in_sync"`
	// PendingMinInSync replaces MinInSync as soon as every partition has that many in-sync
	// copies up. It is 0 if no rise is pending. Options.Grow and ClusterKit.SetMinInSync
	// set it.
	PendingMinInSync int `json:"pending_min_in_sync,omitempty"`
	// Hash names the function that maps a key to its partition: [HashXX64] (the
	// default) or [HashCRC16Slots]. Only the latter supports hash tags, as in "{ann}name".
	Hash string `json:"hash"`
	// LeaseDuration is how long a node may act as a primary after it last renewed its
	// session. A failover takes at least this long. Nodes renew four times per lease.
	// Default 1 s, minimum 100 ms.
	LeaseDuration time.Duration `json:"lease_duration_ns"`
}

// Origin says where a setting of the cluster comes from.
type Origin string

const (
	// OriginDefault is for a setting that follows the library's default.
	OriginDefault Origin = "default"
	// OriginChosen is for a setting that the application or an operator has made.
	OriginChosen Origin = "chosen"
)

// Node is one member of the cluster.
type Node struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	// IP is the HTTP address of the node, host:port.
	IP       string `json:"ip"`
	RaftAddr string `json:"raft_addr"`
	// Services are additional addresses of the node, by name: see Options.Services.
	Services map[string]string `json:"services,omitempty"`
	// Zone is the failure domain of the node, "" if it has none.
	Zone string `json:"zone,omitempty"`
	// Weight is the capacity of the node relative to the others, at least 1.
	Weight int `json:"weight"`
	// Draining is true from ClusterKit.Drain to ClusterKit.Undrain: the copies of
	// the node and its vote in Raft move to other nodes, and it gets no new ones.
	Draining bool `json:"draining,omitempty"`
	// Stopping is true when the node is about to stop. It is then not elected as a
	// primary: see ClusterKit.PrepareStop.
	Stopping bool `json:"stopping,omitempty"`
	// Evacuating is true if a stopping node may lose its data, although it has no
	// VolatileStore. Its last replicas are then copied to other nodes.
	Evacuating bool `json:"evacuating,omitempty"`
	// Stopped is true while the node is down after a clean shutdown, and false after a crash.
	Stopped bool `json:"stopped,omitempty"`
	// Store identifies the data of the application on the node: its disk or, with
	// VolatileStore, one run of its process. A node that lost its data returns with the
	// same ID and another store.
	Store string `json:"store"`
	// RaftID identifies the node in Raft. It contains the node ID and the ID of the
	// data directory.
	RaftID string `json:"raft_id"`
	// Incarnation counts the sessions of the node. Each start of the process opens a
	// new one.
	Incarnation uint64 `json:"incarnation"`
	// Process is a random ID of the process that opened the session.
	Process string `json:"process"`
	// Protocol is the latest protocol version that the program on the node knows.
	Protocol int `json:"protocol"`
	// TracksWrites is true if all writes of the node go through a DB with durable storage.
	// Only such a primary maintains Partition.Eligible.
	TracksWrites bool `json:"tracks_writes,omitempty"`
	// RejoinedIn is the incarnation in which the node has entered the map with a used data directory, or 0.
	// The cluster has then probably forgotten the node, because the others were restored from older disks.
	RejoinedIn uint64 `json:"rejoined_in,omitempty"`
	// LostSessions counts the sessions that the node has not ended itself, because it crashed, hung or was
	// cut off.
	LostSessions uint64 `json:"lost_sessions,omitempty"`
	// ReReplicationDelay is the node's option of that name. It is 0 if the node has registered
	// before the cluster used protocol 6.
	ReReplicationDelay time.Duration `json:"re_replication_delay_ns,omitempty"`
	// Alive is true while the session is open.
	Alive bool `json:"alive"`
}

// RemovedNode is a node that was permanently removed. Its data directory can never join
// again. A new node with the same ID and an empty directory can.
type RemovedNode struct {
	ID     string `json:"id"`
	RaftID string `json:"raft_id"`
	// Incarnation is that of the last session.
	Incarnation uint64 `json:"incarnation"`
}

// Member identifies one copy of a partition: its node, its store, and the assignment of
// the partition to that node. Acknowledgements for another store or an earlier
// assignment do not count for it.
type Member struct {
	Node        string `json:"node"`
	Store       string `json:"store"`
	Incarnation uint64 `json:"incarnation"`
}

// Departure is the removal of a copy from the in-sync set, until its node has confirmed it,
// its session has ended, or its read lease has expired. The copy need not be a member any more.
type Departure struct {
	Member Member `json:"member"`
	// MapVersion is the version of the first map that shows the removal.
	MapVersion uint64 `json:"map_version"`
}

// EligibleReplica is a replica that has left the in-sync set, and has missed no write since.
type EligibleReplica struct {
	Node  string `json:"node"`
	Store string `json:"store"`
	// Suspect is true while the node cannot find these writes in its storage. Such a replica
	// is not elected.
	Suspect bool `json:"suspect,omitempty"`
}

// Partition is a fixed share of the keys, and says which nodes hold it.
type Partition struct {
	// ID is a name such as "partition-5".
	ID    string `json:"id"`
	Index int    `json:"index"`
	// Epoch rises with each new primary, and never falls.
	Epoch uint64 `json:"epoch"`
	// Version rises with each change of Members, InSync, Epoch and Config.MinInSync.
	// Changes are conditional on Epoch and Version.
	Version uint64 `json:"version"`
	// Primary is the node ID of the primary. It is "" before the first assignment, and
	// when no complete copy is available: the primary lost its data, and no other
	// in-sync copy was up.
	Primary string `json:"primary"`
	// Members are all copies, including the primary. A node can be listed twice if the
	// last in-sync copy was on a store that it has lost.
	Members []Member `json:"members"`
	// InSync are the members that hold every acknowledged write. The other members are
	// still copying, or were removed from the set because they did not respond.
	InSync []Member `json:"in_sync"`
	// Departures are the copies that have just left InSync, and whose nodes may not know
	// that yet. An application whose in-sync copies answer reads must acknowledge no write
	// without them: see ClusterKit.LeasedMap. All others ignore them. The list can get
	// shorter while Version stays the same.
	Departures []Departure `json:"departures,omitempty"`
	// Eligible are the members outside InSync that can become the primary if no in-sync
	// replica is up. The list can change while Version stays the same.
	Eligible []EligibleReplica `json:"eligible,omitempty"`
	// Branches are the last points at which a primary has continued without the logs of some
	// replicas, oldest first. Only applications with ManagedReplication record any.
	Branches []Branch `json:"branches,omitempty"`
	// Began is the version in which the partition last started empty. It is 1, or
	// higher if all copies were lost with volatile stores.
	Began uint64 `json:"began"`
	// Desired are the planned nodes, with the planned primary first. Members and InSync
	// change step by step until they match.
	Desired []string `json:"desired"`
	// Diverted says where Desired differs from the balanced plan, because a node lacks disk space.
	Diverted []Diversion `json:"diverted,omitempty"`
	// Pinned are the nodes in Desired to which an operator has moved the partition. Their replicas
	// are diverted only from a full disk.
	Pinned []string `json:"pinned,omitempty"`
	// Reason says why the partition last changed.
	Reason string `json:"reason"`
	// Forced counts how often an operator forced the partition into service without a
	// complete copy: see ClusterKit.AcceptDataLoss.
	Forced uint64 `json:"forced,omitempty"`
	// Recovered is true from clusterkit.Recover until the partition has Config.MinInSync
	// in-sync copies again. Meanwhile it can serve reads, and should refuse writes.
	Recovered bool `json:"recovered,omitempty"`
}

// Map is an immutable snapshot of the cluster: its configuration, nodes and partitions.
// It can be kept and read by any number of goroutines, and must not be modified.
type Map struct {
	// Version rises with each change of the map.
	Version     uint64 `json:"version"`
	ClusterUUID string `json:"cluster_uuid"`
	// RecoveredFrom is the UUID of the cluster from whose survivors clusterkit.Recover has
	// made this one, or "".
	RecoveredFrom string `json:"recovered_from,omitempty"`
	// Protocol is the version of the formats and protocols that the cluster uses. It
	// rises by one when all nodes are up and know the next version, and it never falls.
	Protocol int    `json:"protocol"`
	Config   Config `json:"config"`
	// MinInSyncOrigin says where Config.MinInSync comes from. It is "" until that is known.
	MinInSyncOrigin Origin `json:"min_in_sync_origin,omitempty"`
	// RaftTerm is the term of the Raft entry that has made this map.
	RaftTerm uint64 `json:"raft_term,omitempty"`
	// Nodes are sorted by ID.
	Nodes []Node `json:"nodes"`
	// Removed are the nodes that were removed most recently.
	Removed []RemovedNode `json:"removed,omitempty"`
	// Paused is true while moves are paused. Lost copies are still replaced: see
	// ClusterKit.PauseMoves.
	Paused bool `json:"paused,omitempty"`
	// Metadata belongs to the application: see ClusterKit.SetMetadata.
	Metadata map[string]string `json:"metadata,omitempty"`
	// Disks has the reports of ClusterKit.ReportDiskUsage, by node ID: see [Map.Disk].
	Disks map[string]DiskUsage `json:"disks,omitempty"`
	// Sizes has the bytes of each partition on disk, by index, according to Disks. It is nil without a report.
	Sizes []int64 `json:"sizes,omitempty"`
	// Partitions are indexed by Partition.Index.
	Partitions []Partition `json:"partitions"`
}

// Node returns the node with this ID, or nil. The result points into the map and must
// not be modified.
func (m *Map) Node(id string) *Node {
	i, ok := slices.BinarySearchFunc(m.Nodes, id, func(n Node, id string) int { return cmp.Compare(n.ID, id) })
	if !ok {
		return nil
	}
	return &m.Nodes[i]
}

// Present reports whether a copy is available now: its node has an open session and
// still has the store with the copy.
func (m *Map) Present(c Member) bool {
	n := m.Node(c.Node)
	return n != nil && n.Alive && n.Store == c.Store
}

// CurrentMember returns the copy of p on the node's current store, and whether there is
// one.
func (m *Map) CurrentMember(p *Partition, nodeID string) (Member, bool) {
	n := m.Node(nodeID)
	if n == nil {
		return Member{}, false
	}
	i := slices.IndexFunc(p.Members, func(c Member) bool { return c.Node == nodeID && c.Store == n.Store })
	if i < 0 {
		return Member{}, false
	}
	return p.Members[i], true
}

// IsInSync reports whether this copy is in the in-sync set.
func (p *Partition) IsInSync(c Member) bool { return slices.Contains(p.InSync, c) }

// IsMember reports whether this copy is assigned.
func (p *Partition) IsMember(c Member) bool { return slices.Contains(p.Members, c) }

// MemberOf returns the copy on the node, and whether there is one. If there are two, it
// returns the later one; see [Map.CurrentMember].
func (p *Partition) MemberOf(nodeID string) (Member, bool) {
	var found Member
	ok := false
	for _, c := range p.Members {
		if c.Node == nodeID && (!ok || c.Incarnation > found.Incarnation) {
			found, ok = c, true
		}
	}
	return found, ok
}

// PlannedPrimary returns the planned primary, or "" before the first plan.
func PlannedPrimary(p *Partition) string {
	if len(p.Desired) == 0 {
		return ""
	}
	return p.Desired[0]
}

// Settled reports whether the copies are exactly the desired ones and in sync.
func Settled(m *Map, p *Partition) bool {
	for _, id := range p.Desired {
		if c, ok := m.CurrentMember(p, id); !ok || !p.IsInSync(c) {
			return false
		}
	}
	return len(p.Members) == len(p.Desired) && p.Primary == PlannedPrimary(p)
}

// CopySource returns a running node with all the data, preferably the primary.
func CopySource(m *Map, p *Partition) *Node {
	var source *Node
	for _, c := range p.InSync {
		if m.Present(c) && (source == nil || c.Node == p.Primary) {
			n := *m.Node(c.Node)
			source = &n
		}
	}
	return source
}
