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
// A cluster has a fixed number of partitions, and a hash function maps each key to one of them. Each
// partition has a primary, replicas and an in-sync set. The in-sync set contains the replicas that hold
// every acknowledged write, and only these can become the primary. All of this is in the [Map], which
// the nodes agree on through Raft. Each node keeps it as an immutable value, so a lookup takes no lock.
//
// A node can act as a primary only while it holds a lease, which it renews several times per second.
// [ClusterKit.IsPrimary] is therefore true on at most one node at any moment, even if a node learns
// late that it was replaced. clusterkit/DESIGN.md explains the guarantees and the design.
//
// In the folder clusterkit, package boltstorage is a durable storage, storagetest checks your own, and
// clustertest runs whole clusters in a test.
package clusterkit

import (
	"context"
	"log/slog"

	"github.com/skshohagmiah/clusterkit/clusterkit/control"
)

// ClusterKit is one node of a cluster. Its methods may be called concurrently, and also from hooks.
type ClusterKit struct {
	handle
	// ClusterKit points to this value itself, so ck.ClusterKit is the same as ck.
	ClusterKit *ClusterKit
}

// handle is the name under which a ClusterKit embeds its [control.Handle].
type handle = control.Handle

func (ck *ClusterKit) plane() *control.Plane { return control.Of(ck) }

// NewClusterKit validates the options and locks the data directory. It does not start
// or listen yet; [ClusterKit.Start] does. The errors match [ErrOptions], [ErrDataDir]
// or [ErrNoCluster], and [ErrJoinRefused] if the data is from before release 0.6.0 and another
// node still runs an older release. Always stop the returned ClusterKit, even if it was never started.
func NewClusterKit(o Options) (*ClusterKit, error) {
	plane, err := control.New(control.Options(o))
	if err != nil {
		return nil, err
	}
	ck := &ClusterKit{handle: control.HandleOf(plane)}
	ck.ClusterKit = ck
	return ck, nil
}

// Wrap returns its argument. The nodes of package clustertest need no conversion.
func Wrap(ck *ClusterKit) *ClusterKit { return ck }

// Returning reports whether the data directory already belonged to a cluster before
// [ClusterKit.Start]. In that case the other nodes rely on the application's data on
// this node, so an application that keeps them in the same place must find them there.
func (ck *ClusterKit) Returning() bool { return ck.plane().Returning() }

// Options returns a copy of the options of this node, with the hosts of its addresses and
// other defaults filled in. Config is the one that the caller gave; [ClusterKit.Map] has that
// of the cluster. A storage engine uses the options to check that it can work on this node.
func (ck *ClusterKit) Options() Options { return Options(ck.plane().Options()) }

// Logger returns [Options.Logger] behind the log queue of this node, so its calls do not wait
// for the output. Use it in hooks, and wherever a stalled log must not hold up the application.
func (ck *ClusterKit) Logger() *slog.Logger { return ck.plane().Logger() }

// Started reports whether the node was started or stopped. Hooks can no longer be added then.
func (ck *ClusterKit) Started() bool { return ck.plane().Started() }

// Run starts a node, and stops it when the context ends, even during the start, or when the node can
// no longer be part of the cluster. It returns nil after a clean stop and after a decommission, so main can exit with 0:
//
//	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
//	defer stop()
//	if err := clusterkit.Run(ctx, ck); err != nil {
//		log.Fatal(err)
//	}
func Run(ctx context.Context, ck *ClusterKit) error { return control.Run(ctx, ck.plane()) }

// RunCompanion makes [Options.Companion] possible. Call it in the first line of main,
// because a companion is a process of the same program: there, RunCompanion does the work
// of the companion, and never returns. In all other processes it returns at once.
//
// In a container, the program would be process 1, and the container would end with it. So
// RunCompanion starts the program a second time, as a child that receives all signals. The
// first process becomes the companion, and ends with the exit code of the child.
func RunCompanion() { control.RunCompanion() }

// Start starts the node and waits until lookups work: the node holds its lease, and every
// partition has a primary. That is the same whether it creates a cluster, joins one or
// returns to one.
//
// Nodes may start in any order, so Start does not insist. It waits two seconds for nodes
// that it needs and that do not answer, and up to ten seconds if they answer. It then
// logs a warning and returns nil, and the node continues in the background: see
// [ClusterKit.Ready]. If the cluster refuses the node, [ClusterKit.Done] reports it.
//
// If Start returns an error, the node is stopped. The error matches [ErrJoinRefused] if
// the node already runs on another copy of its data directory: see [Fork]. For [ErrSecondCluster],
// see [Options.Bootstrap].
func (ck *ClusterKit) Start() error { return ck.plane().Start() }

// StartInBackground is like [ClusterKit.Start], but a node that joins a cluster or returns
// to one does not wait until lookups work. It is for servers that have work to do
// meanwhile, and for programs that start several nodes.
func (ck *ClusterKit) StartInBackground() error { return ck.plane().StartInBackground() }

// Ready waits until this node has joined the cluster and holds its lease. It returns
// the error of the context, or that of [ClusterKit.Err] if the node can never be ready.
//
// With a [DB], it also waits until the node has its replicas, as GET /readyz does with any hook. It does
// not with [Options.ExternalHTTP] or without a DB, because the copies may then need a port on which the
// application listens only afterwards.
func (ck *ClusterKit) Ready(ctx context.Context) error { return ck.plane().Ready(ctx) }

// PrepareStop announces that this node is about to stop, so that it is no longer
// elected as a primary. It keeps the partitions that it leads. An application with
// Options.ManagedReplication then hands them over and calls [ClusterKit.Shutdown].
// Other applications do not need it. The announcement ends with the session. The errors
// match [ErrNoLeader], [ErrUnknown], or [ErrStale] if this node has no session.
func (ck *ClusterKit) PrepareStop(ctx context.Context) error { return ck.plane().PrepareStop(ctx) }

// Stop is [ClusterKit.Shutdown] with no deadline for its first step, and ten seconds for the others. A
// request that it cancels after that time, such as an event stream, is no error if its handler returns.
// Stop may be called more than once.
func (ck *ClusterKit) Stop() error { return ck.plane().Stop() }

// Shutdown stops the node, in these steps:
//
//  1. With any copy hook, a node that has the last in-sync replica of a partition waits until another
//     node has copied it. That may take 70 % of the context's time. Without a deadline, it waits until
//     no copy has completed for a minute. In both cases, Shutdown then continues and returns
//     [ErrLastReplica]. It does not wait if the other nodes are down or stopping. A storage with a
//     Seal is known to be durable, so its replicas stay.
//  2. The functions of [ClusterKit.WhilePrimary] end.
//  3. The lease and the session end, so that other nodes take over immediately.
//  4. The HTTP port closes, and the running requests of the application finish. They can still use
//     a DB. Shortly before the context ends, Shutdown cancels those that are left, and returns an error.
//
// The context also limits the wait for running hooks, event handlers and disk writes. When Shutdown
// returns nil, no goroutine of this node is left. A [ClusterKit.Start] in progress returns [ErrStopped].
// An application with Options.ManagedReplication hands its primaries over before the call.
func (ck *ClusterKit) Shutdown(ctx context.Context) error { return ck.plane().Shutdown(ctx) }

// Abort stops the node like a crash, except that its files are closed. The session is
// not ended, so the other nodes take over only when it expires. It is for an
// application that can no longer be trusted, and for tests. Abort does not wait for
// running hooks; call [ClusterKit.Shutdown] afterwards to do that. The context limits
// the wait for disk writes.
func (ck *ClusterKit) Abort(ctx context.Context) error { return ck.plane().Abort(ctx) }

// Done returns a channel that is closed when the node has stopped, or can no longer be
// part of the cluster. In the second case the application still has to stop it.
// [ClusterKit.Err] returns the reason.
func (ck *ClusterKit) Done() <-chan struct{} { return ck.plane().Done() }

// Err returns why Done is closed: [ErrStopped] after a stop, or the error that ended
// the node. It returns nil while Done is open.
func (ck *ClusterKit) Err() error { return ck.plane().Err() }

// Map returns the newest map that this node knows, or nil if it has none yet. A cluster from before
// release 0.6.0 has none until a quorum runs this program.
func (ck *ClusterKit) Map() *Map { return ck.plane().Map() }

// Watch returns a channel that delivers the current map and then newer ones. A slow
// reader gets only the newest map. The channel is closed when the context ends or the
// node stops.
func (ck *ClusterKit) Watch(ctx context.Context) <-chan *Map { return ck.plane().Watch(ctx) }

// Self returns this node, with the incarnation of its current or next session.
func (ck *ClusterKit) Self() Node { return ck.plane().Self() }

// StoreID identifies the data of the application on this node. It belongs to the data
// directory, so an empty directory gets a new one. With VolatileStore, each ClusterKit
// has a new one.
func (ck *ClusterKit) StoreID() string { return ck.plane().StoreID() }

// ManagedReplication reports whether the option with this name is set.
func (ck *ClusterKit) ManagedReplication() bool { return ck.plane().ManagedReplication() }
