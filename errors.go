package clusterkit

import "github.com/skshohagmiah/clusterkit/internal/fault"

// Errors of [NewClusterKit] and [ClusterKit.Start], and of [ClusterKit.Err] when the
// cluster has refused this node.
var (
	// ErrOptions is returned when a field of [Options] or [Config] is invalid. The
	// message names the field and the fix.
	ErrOptions = fault.ErrOptions
	// ErrNoCluster is returned when a node has no data, and neither Bootstrap nor
	// JoinAddr is set.
	ErrNoCluster = fault.ErrNoCluster
	// ErrDataDir is returned when the data directory belongs to another node or
	// cluster, is in use by another process, needs another version of this package, or
	// cannot be used.
	ErrDataDir = fault.ErrDataDir
	// ErrSecondCluster is returned when a node has created a cluster and is alone in it, but another
	// cluster calls for the node: see [Options.Bootstrap]. The error also matches ErrDataDir.
	ErrSecondCluster = fault.ErrSecondCluster
	// ErrJoinRefused is returned when the cluster permanently refuses this node: the
	// cluster has another name, partition count or hash, uses a protocol version that
	// this program does not know, or another running node has the same node ID.
	ErrJoinRefused = fault.ErrJoinRefused
)

// Errors of lookups.
var (
	// ErrNotReady is returned while this node cannot be sure that its map is current.
	// Send the request to another node, or again later.
	ErrNotReady = fault.ErrNotReady
	// ErrNotPrimary is returned by [ClusterKit.Replicate] when this node is not the primary of
	// the partition. Nothing was written.
	ErrNotPrimary = fault.ErrNotPrimary
	// ErrUnavailable is returned by a [DB] for a request that was certainly not executed, so a retry
	// is safe. The message says why, for example that the partition is below Config.MinInSync.
	ErrUnavailable = fault.ErrUnavailable
)

// Errors of methods that change the nodes or partitions, such as [ClusterKit.Drain].
var (
	// ErrRefused is returned when a change is not safe or names something that does not
	// exist. Nothing was changed. The message says what is missing.
	ErrRefused = fault.ErrRefused
	// ErrNoNode is returned when the cluster has no node with this ID. It matches
	// ErrRefused.
	ErrNoNode = fault.ErrNoNode
	// ErrNoPartition is returned when the cluster has no such partition. It matches
	// ErrRefused.
	ErrNoPartition = fault.ErrNoPartition
	// ErrDraining is returned by [ClusterKit.Decommission] and [ClusterKit.Leave] when
	// the context ended before the node was removed, or no leader could be reached. The
	// node continues to drain, and the call may be repeated.
	ErrDraining = fault.ErrDraining
	// ErrLeft is returned by [ClusterKit.Err] after the node has left its cluster, by
	// [ClusterKit.Leave] or POST /cluster/leave. It is also returned after a running
	// node was removed; the error then matches [ErrJoinRefused] too.
	ErrLeft = fault.ErrLeft
	// ErrLastReplica is returned by [ClusterKit.Stop] and [ClusterKit.Shutdown] if no other node
	// has copied a last replica in time. The node has stopped, so data that was only in memory is lost.
	ErrLastReplica = fault.ErrLastReplica
)

// Errors of all methods that change the cluster.
var (
	// ErrStale is returned when a change was based on an old epoch or version, or is
	// never allowed. The change was not made, and will not be made.
	ErrStale = fault.ErrStale
	// ErrUnknown is returned when it is not known whether the change was made. It may
	// also still be made. Every change is conditional, so it can be repeated safely,
	// and the map shows the outcome. A [DB] and [ClusterKit.Replicate] return it for a write that
	// may have taken effect.
	ErrUnknown = fault.ErrUnknown
	// ErrNoLeader is returned when no leader could be reached. Nothing was changed.
	ErrNoLeader = fault.ErrNoLeader
	// ErrStopped is returned after [ClusterKit.Stop].
	ErrStopped = fault.ErrStopped
)
