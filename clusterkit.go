// Package clusterkit tells each process of a cluster which node owns a key, which node is the
// primary, and when data must move. It has seven methods and one hook:
//
//   - [ClusterKit.GetPartition] returns the partition of a key.
//   - [ClusterKit.GetPrimary], [ClusterKit.GetReplicas] and [ClusterKit.GetNodes] return the nodes
//     that hold a partition.
//   - [ClusterKit.IsPrimary] and [ClusterKit.IsReplica] report the role of this node, and
//     [ClusterKit.GetMyNodeID] returns its ID.
//   - [ClusterKit.HandlePartitionChange] adds the hook, which is called when a node needs the data of
//     a partition. [ClusterKit.OnPartitionChange] is the same hook without an error result.
//
// For example:
//
//	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
//		NodeID: "node-1", HTTPAddr: ":8080", RaftAddr: ":9001", DataDir: "data", Bootstrap: true,
//	})
//	if err != nil {
//		return err
//	}
//	ck.HandlePartitionChange(func(ctx context.Context, change clusterkit.PartitionChange) error {
//		if change.CopyTo.ID != ck.GetMyNodeID() || change.CopyFrom == nil {
//			return nil
//		}
//		return copyPartition(ctx, change.PartitionID, change.CopyFrom)
//	})
//	if err := ck.Start(); err != nil {
//		return err
//	}
//	defer ck.Stop()
//
//	partition, err := ck.GetPartition("user:123")
//	if err == nil && ck.IsPrimary(partition) {
//		// store the value here, and on ck.GetReplicas(partition)
//	}
//
// The application stores the data itself. For a first program, start with [NewDB]: it replicates
// writes, serves reads and lists, and moves partitions, on a ready-made storage or on your own.
// [Options] lists the settings of a node. An application with its own transport uses
// [ClusterKit.Replicate] and [ClusterKit.CopyPartitions] instead of a DB.
//
// This package has everything that most applications need. The package
// [github.com/skshohagmiah/clusterkit/clusterkit] has the same API, and also documents
// the methods for operators and storage engines. Links such as [clusterkit.Options] lead there, and
// "go doc clusterkit/clusterkit.Options" prints them. Below it, package boltstorage is a durable
// storage, storagetest checks your own, and clustertest runs whole clusters in a test.
package clusterkit

import (
	"context"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// ClusterKit is one node of a cluster. Its methods may be called concurrently. The
// embedded type has further methods. Most applications also need [clusterkit.ClusterKit.Done],
// [clusterkit.ClusterKit.Err], [clusterkit.ClusterKit.IsComplete] and
// [clusterkit.ClusterKit.StoreID]. The rest is for operators and storage engines.
type ClusterKit struct{ *clusterkit.ClusterKit }

// NewClusterKit validates the options and opens the data directory. Call
// [ClusterKit.Start] to start the node. Always call [ClusterKit.Stop] at the end, even if
// the node was not started.
func NewClusterKit(o Options) (*ClusterKit, error) {
	ck, err := clusterkit.NewClusterKit(o)
	if err != nil {
		return nil, err
	}
	return &ClusterKit{ck}, nil
}

// NodePaths returns the paths at which nodes call each other, as patterns of [http.ServeMux]. A login in
// front of the node's handler must exempt them. [clusterkit.NodePaths] has an example.
func NodePaths() []string { return clusterkit.NodePaths() }

// IsNodePath reports whether the path of a request is among [NodePaths].
func IsNodePath(path string) bool { return clusterkit.IsNodePath(path) }

// Wrap returns the same node as a ClusterKit of this package, or nil if ck is nil. Use it
// for the nodes that package clustertest returns. The field ClusterKit converts back.
func Wrap(ck *clusterkit.ClusterKit) *ClusterKit {
	if ck == nil {
		return nil
	}
	return &ClusterKit{ck}
}

// RunCompanion makes [Options.Companion] possible. Call it in the first line of main.
func RunCompanion() { clusterkit.RunCompanion() }

// Fork turns a copy of a node's data directory into a node of a new cluster, which can run
// beside the original. Call it on the copies of all nodes with the same name, such as
// "staging". Without it, a copy is refused while its original runs. [clusterkit.Fork] has
// the details.
func Fork(dataDir, name string) (clusterUUID string, err error) {
	return clusterkit.Fork(dataDir, name)
}

// ForkWith is [Fork] with options.
func ForkWith(dataDir string, o ForkOptions) (Forked, error) { return clusterkit.ForkWith(dataDir, o) }

type (
	// ForkOptions are the arguments of [ForkWith]: the Name of the fork, and EpochsAbove, the highest
	// epoch that other systems may have seen.
	ForkOptions = clusterkit.ForkOptions
	// Forked is the result of [ForkWith].
	Forked = clusterkit.Forked
)

// PlanRecovery returns what [Recover] would do with the same arguments, and changes nothing.
func PlanRecovery(dataDir string, survivors ...string) (*Recovery, error) {
	return clusterkit.PlanRecovery(dataDir, survivors...)
}

// Recover makes a new cluster of the nodes that are left after a majority was lost for good.
// Call it on the data directory of each stopped survivor, with the IDs of all survivors if
// there are several. The lost nodes must stay off. [clusterkit.Recover] has the details.
func Recover(dataDir string, survivors ...string) (*Recovery, error) {
	return clusterkit.Recover(dataDir, survivors...)
}

// EpochMargin is how far the epochs of a recovered or restored cluster begin above the highest
// known epoch of the old one.
const EpochMargin = clusterkit.EpochMargin

type (
	// Recovery is the report of [Recover] and [PlanRecovery].
	Recovery = clusterkit.Recovery
	// RecoveredPartition says what is left of a partition.
	RecoveredPartition = clusterkit.RecoveredPartition
	// Loss says whether a recovered partition may lack acknowledged writes.
	Loss = clusterkit.Loss
)

// The values of [Loss]. Package clusterkit explains each.
const (
	LossNone     = clusterkit.LossNone
	LossPossible = clusterkit.LossPossible
	LossLikely   = clusterkit.LossLikely
	LossTotal    = clusterkit.LossTotal
)

// Start starts the node and waits until lookups work, on the first run and on later ones.
// Nodes may start in any order: if the others are still missing after two seconds, or the
// cluster is not ready after ten, Start returns nil and the node continues in the
// background. [ClusterKit.Ready] then waits for it. If Start returns an error, the node is
// stopped.
func (ck *ClusterKit) Start() error { return ck.ClusterKit.Start() }

// Run starts a node, and stops it when the context ends or the node can no longer be part of the
// cluster. It returns nil after a clean stop and after a decommission.
func Run(ctx context.Context, ck *ClusterKit) error { return clusterkit.Run(ctx, ck.ClusterKit) }

// Ready waits until this node is a working member of the cluster.
func (ck *ClusterKit) Ready(ctx context.Context) error { return ck.ClusterKit.Ready(ctx) }

// Stop waits until other nodes have copied the node's last replicas. Within ten more seconds, it hands over
// its primaries, lets running requests finish, and stops the node. Further calls have no effect.
// [clusterkit.ClusterKit.Shutdown] has the details.
func (ck *ClusterKit) Stop() error { return ck.ClusterKit.Stop() }

// GetPartition returns the partition of a key. The result does not follow later changes
// of the replicas, so call GetPartition for each request. It returns [ErrNotReady] while
// this node cannot be sure that its cluster map is current: before it has joined, while
// it is cut off, and while it stops.
//
// A write must complete within one second of this call. Do not acknowledge a slower one,
// because it may have missed a copy that was started in the meantime. Reading the body of
// a request counts too: read it before this call, as the example of [ClusterKit.Forward]
// does.
func (ck *ClusterKit) GetPartition(key string) (*Partition, error) {
	return ck.ClusterKit.GetPartition(key)
}

// GetPartitionByID returns the current state of the partition with this ID, such as
// "partition-5". The error is [ErrNotReady] or [ErrNoPartition].
func (ck *ClusterKit) GetPartitionByID(partitionID string) (*Partition, error) {
	return ck.ClusterKit.GetPartitionByID(partitionID)
}

// GetPrimary returns the primary of the partition, or nil if there is none at the moment.
func (ck *ClusterKit) GetPrimary(partition *Partition) *Node {
	return ck.ClusterKit.GetPrimary(partition)
}

// GetReplicas returns the other nodes that must receive each write. They include nodes
// that are still copying the data; see [clusterkit.ClusterKit.IsComplete].
func (ck *ClusterKit) GetReplicas(partition *Partition) []Node {
	return ck.ClusterKit.GetReplicas(partition)
}

// GetNodes returns the primary and the replicas. They include this node if it has a copy.
func (ck *ClusterKit) GetNodes(partition *Partition) []Node {
	return ck.ClusterKit.GetNodes(partition)
}

// IsPrimary reports whether this node is the primary of the partition at this moment. At
// most one node is. partition.Epoch is a fencing token, because each new primary has a
// higher epoch.
func (ck *ClusterKit) IsPrimary(partition *Partition) bool {
	return ck.ClusterKit.IsPrimary(partition)
}

// IsReplica reports whether this node is one of the replicas.
func (ck *ClusterKit) IsReplica(partition *Partition) bool {
	return ck.ClusterKit.IsReplica(partition)
}

// GetMyNodeID returns the ID of this node.
func (ck *ClusterKit) GetMyNodeID() string { return ck.ClusterKit.GetMyNodeID() }

// CopyPartitions lets the library move the data of the application, which supplies three functions:
// read a partition's items, store items, and delete a partition. The library copies each partition
// that this node needs, at a limited rate, and deletes each one that has moved away. Call it on every
// node before [ClusterKit.Start]. [clusterkit.ClusterKit.CopyPartitions] has the details.
func (ck *ClusterKit) CopyPartitions(storage Storage) { ck.ClusterKit.CopyPartitions(storage) }

// HandlePartitionChange adds a hook that copies the data of partitions. Call it before
// [ClusterKit.Start]. Every node calls the hook when the node change.CopyTo needs a
// partition, and only that node has to act: it copies the data from change.CopyFrom,
// which is nil if there is nothing to copy.
//
// If the hook returns an error, it is called again. If it returns nil, the copy counts as
// complete and the node can become the primary. So return an error unless everything was
// copied. Goroutines that the hook has started are awaited: see
// [ClusterKit.OnPartitionChange].
//
// During the copy, the node also receives new writes, and it may still have old values
// from an earlier assignment. So give each value a version, and keep the higher one.
func (ck *ClusterKit) HandlePartitionChange(hook func(ctx context.Context, change PartitionChange) error) {
	ck.ClusterKit.HandlePartitionChange(hook)
}

// OnPartitionChange is like [ClusterKit.HandlePartitionChange], for a hook that cannot
// report a failure. The library therefore calls no hook of [ClusterKit.HandlePartitionRelease] in
// such a program, unless it sets ExplicitAcknowledge. Most applications use [NewDB] instead.
//
// A hook may retry copyFrom only while that node has a complete copy. When IsComplete is false for
// it in the current partition, the hook must return. That return does not count as success: the
// hook is called again with another source. For any other error, a hook without an error result
// must keep retrying.
//
// The copy is complete, and its node may become the primary, when all hooks have returned and
// each goroutine that they started has ended or is idle in a library. A goroutine is idle in a
// library if a library has started it, it runs no code of the application, and it waits. So
// "go copyPartition()" and the tasks of an errgroup are awaited, and the background goroutines
// of a database are not. That also holds inside pprof.Do. The goroutines that the rest of the
// program starts meanwhile are not awaited. If the node cannot tell them apart, it calls the hook
// again with Go's execution trace. If that fails too, the copy stays incomplete until it is
// acknowledged: see docs/reference/library.md.
//
// Work that the hook hands to a library's background, to a goroutine that already existed, or to
// a timer, is not seen: wait for it in the hook, for example with Flush. Start lasting goroutines
// of your own with [ClusterKit.Detach].
func (ck *ClusterKit) OnPartitionChange(hook func(partitionID string, copyFrom *Node, copyTo *Node)) {
	ck.ClusterKit.OnPartitionChange(hook)
}

// Detach calls f and waits for it. No copy waits for the goroutines that f starts. A hook uses it
// for goroutines that outlive the copy:
//
//	ck.Detach(func() { go collectGarbage(db) })
func (ck *ClusterKit) Detach(f func()) { ck.ClusterKit.Detach(f) }

// HandlePartitionRelease adds a hook that deletes this node's data of a partition. Call it before
// [ClusterKit.Start]. The hook is called when the partition has left this node and is safe on the
// others, and again after an error. It never overlaps with a copy hook of the same partition. It
// is never called beside a hook of [ClusterKit.OnPartitionChange], unless ExplicitAcknowledge is set.
//
// After each start, it is also called for every partition that this node does not hold, so it
// must succeed if there are no data. It must finish its work before it returns, and should return
// when the context ends. [clusterkit.ClusterKit.HandlePartitionRelease] has the details.
func (ck *ClusterKit) HandlePartitionRelease(hook func(ctx context.Context, partitionID string) error) {
	ck.ClusterKit.HandlePartitionRelease(hook)
}

// WhilePrimary calls f in a new goroutine for each partition of which this node becomes
// the primary. The context ends when the node gives up or loses that role, and f must return
// then. A planned handover waits for f, so it can still save its state, with another context.
// partition.Epoch is a fencing token. Call WhilePrimary before [ClusterKit.Start].
//
// The partition does not follow later changes of the replicas. If f writes data, it must
// call [ClusterKit.GetPartitionByID] for each write, because new replicas are missing in
// the partition that was passed to f.
func (ck *ClusterKit) WhilePrimary(f func(ctx context.Context, partition *Partition)) {
	ck.ClusterKit.WhilePrimary(f)
}

// HandleFunc adds a route to the HTTP API of this node. Other nodes reach it at
// [Node.IP]. The pattern has the syntax of [http.ServeMux].
func (ck *ClusterKit) HandleFunc(pattern string, handler func(w http.ResponseWriter, r *http.Request)) {
	ck.ClusterKit.HandleFunc(pattern, handler)
}

// Forward sends a request to the primary of the partition and copies its response to w.
// It retries for up to five seconds while the primary changes, but never repeats a
// request that may have been executed.
//
// The body can have up to 16 MiB. A handler of [ClusterKit.HandleFunc] may have read up to
// 1 MiB of it, and the primary still gets all of it. A handler that has read more, or that
// belongs to the application's own router, must put the bytes back, as the example shows.
// Otherwise the client gets status 500, and nothing is sent.
func (ck *ClusterKit) Forward(w http.ResponseWriter, r *http.Request, partition *Partition) {
	ck.ClusterKit.Forward(w, r, partition)
}

// Replicate makes one write on all copies of a partition that this node leads. It calls write for
// the replicas, and then for this node. Each call must store the value with its version, unless
// that node already has a higher one. The write may be acknowledged if Replicate returns nil.
// [clusterkit.ClusterKit.Replicate] has the errors and the time limit.
func (ck *ClusterKit) Replicate(ctx context.Context, partition *Partition, write func(ctx context.Context, node *Node, version Version) error) error {
	return ck.ClusterKit.Replicate(ctx, partition, write)
}

// NewEndpoint serves a function that the nodes call on each other. Every node calls it with the
// same name before [ClusterKit.Start]. [clusterkit.NewEndpoint] has the format and the limits.
func NewEndpoint[Request, Response any](ck *ClusterKit, name string, handler func(ctx context.Context, request Request) (Response, error)) *Endpoint[Request, Response] {
	return clusterkit.NewEndpoint(ck.ClusterKit, name, handler)
}

// Endpoint is a function of the application that its nodes call on each other.
type Endpoint[Request, Response any] = clusterkit.Endpoint[Request, Response]
