package clusterkit

import (
	"context"
)

// OnPartitionChange adds a hook that copies data and cannot report a failure. Prefer
// [ClusterKit.HandlePartitionChange], whose hook returns an error. A hook is called on every node, in its
// own goroutine, when a copy of a partition has to be made. Only the node copyTo has to
// act: it copies the data of the partition from copyFrom. Most applications need no hook
// of their own, because [ClusterKit.CopyPartitions] makes the copies for them.
//
// When the hook starts, every node already sends its writes to the new copy, so no
// write is missed. The same key can therefore arrive twice, from a write and from the
// copying, and the later write must win. A node that had a copy before may also still have
// old values, and keys that were deleted since. So give each value a version,
// [Partition].Epoch and then a counter, and keep the higher one:
//
//	if copied.Version > store[key].Version {
//		store[key] = copied
//	}
//
// The copy is complete, and its node may become the primary, when all hooks have returned and
// each goroutine that they started has ended or is idle in a library. A goroutine is idle in a
// library if a library has started it, it runs no code of the application, and it waits. So
// "go copyPartition()" and the tasks of an errgroup are awaited, and the background goroutines
// of a database are not. That also holds inside pprof.Do. The goroutines that the rest of the
// program starts meanwhile are not awaited. If the node cannot tell them apart, it calls the hook
// again with Go's execution trace. If that fails too, the copy stays incomplete until it is
// acknowledged: see docs/library/hooks.md.
//
// Work that the hook hands to a library's background, to a goroutine that already existed, or to
// a timer, is not seen: wait for it in the hook, for example with Flush. Start lasting goroutines
// of your own with [ClusterKit.Detach]. With [Options.ExplicitAcknowledge], no goroutine is awaited.
//
// A hook may retry copyFrom only while that node has a complete copy. When IsComplete is false for
// it in the current partition, the hook must return. That return does not count as success: the
// hook is called again with another source. For any other error, a hook without an error result
// must keep retrying.
//
// A hook that logs an error and returns leaves an incomplete replica in service. The library cannot
// see that, so it never calls [ClusterKit.HandlePartitionRelease] hooks in a program with such a hook,
// unless [Options.ExplicitAcknowledge] is set. The documentation of HandlePartitionChange applies to both kinds.
//
// copyFrom is nil only when the partition starts empty, so that there is nothing to
// copy. This happens at its first assignment and, with VolatileStore, when all
// processes that had its data have ended. The copy is then in sync immediately. The
// hook should delete data of the partition from before that moment, but not what was
// written since: after a crash, the same call can come again.
func (ck *ClusterKit) OnPartitionChange(hook func(partitionID string, copyFrom *Node, copyTo *Node)) {
	ck.plane().OnPartitionChange(hook)
}

// HandlePartitionChange adds a hook that copies data and can fail. It is called like a
// hook of [ClusterKit.OnPartitionChange], and its goroutines are awaited by the same rule.
// If it returns an error or panics, the error is logged and the hook is called again. The
// delay between calls doubles up to 30 seconds, and ends early when there is another node
// to copy from. With [Options.ExplicitAcknowledge], the copy is complete when the
// application calls [ClusterKit.Acknowledge], not when the hooks return.
//
// The context ends when the node stops, and when the copy is no longer needed. The
// result of the hook is then ignored. It also ends when the copy is complete and the
// hook has returned. If the hook's return completes the copy, the context ends too when
// CopyFrom dies or loses its copy, and the hook is then called again.
//
// Calls for one partition run one after the other, in the order of the changes. If
// there are several hooks, they run in parallel for each change. Partitions do not wait
// for each other, so there can be one running call per partition and hook. To limit
// that, use a semaphore in the hook.
//
// After a restart, hooks are called for each copy of this node that is not in sync. Without
// [Options.ManagedReplication] these are all copies, except where no complete copy was left
// on another node.
//
// A hook may call any method of ClusterKit. [ClusterKit.Stop] waits for running hooks,
// so a hook that stops the node must call it in a new goroutine and return.
//
// Add hooks before [ClusterKit.Start]. HandlePartitionChange panics afterwards, and if
// the hook is nil. Without any hook, copies are complete immediately.
func (ck *ClusterKit) HandlePartitionChange(hook func(ctx context.Context, change PartitionChange) error) {
	ck.plane().HandlePartitionChange(hook)
}

// Detach calls f and waits for it. No copy waits for the goroutines that f starts. A hook uses it
// for goroutines that outlive the copy:
//
//	ck.Detach(func() { go collectGarbage(db) })
//
// A copy that waits for such a goroutine names it in [ClusterKit.Moves] and [ClusterKit.Warnings].
func (ck *ClusterKit) Detach(f func()) { ck.plane().Detach(f) }

// Acknowledge reports that a copy is complete. With [Options.ExplicitAcknowledge], nothing else
// completes it. Without, it ends the wait for the goroutines of a hook. The copy must contain
// everything that CopyFrom had, and all writes since. The change is one that a hook on this node
// received; only Index and Member are used.
//
// If Acknowledge returns nil, the copy is in sync, even if it already was before. The
// map of this node may show it a moment later. The error matches [ErrStale] if this
// copy is no longer needed, [ErrNoLeader] or [ErrUnknown] if the call may be repeated,
// or [ErrOptions] if no hook of the application makes the copies.
func (ck *ClusterKit) Acknowledge(ctx context.Context, change PartitionChange) error {
	return ck.plane().Acknowledge(ctx, change)
}

// WhilePrimary calls f for each partition that this node leads, each time in a new
// goroutine. The context ends when the node gives up or loses that role, for any reason, and f
// returns then. If f returns earlier, it is called again the next time that the node
// becomes the primary.
//
// partition.Epoch is a fencing token: every later primary has a higher one. A context
// cannot stop a process that stands still, or a request that is under way. So a system
// that must never take orders from an earlier primary remembers the highest epoch that
// it has seen, and refuses lower ones.
//
// The replicas can change while the node stays the primary, and the argument of f does not
// follow that. So f calls [ClusterKit.GetPartitionByID] for each write.
//
// A planned hand-over and [ClusterKit.Stop] wait for f, up to five seconds. The node stays the
// primary meanwhile, so f can save its state before the next primary's job starts. That write
// needs another context, such as that of [context.WithoutCancel]. Nothing waits for f when the
// lease runs out. If f has to stop the node, it does that in a
// goroutine, and returns.
//
// WhilePrimary is called before [ClusterKit.Start], and panics after it, or if f is nil.
func (ck *ClusterKit) WhilePrimary(f func(ctx context.Context, partition *Partition)) {
	ck.plane().WhilePrimary(f)
}

// HandlePartitionRelease adds a hook that deletes this node's data of a partition. It is called
// when all of this holds:
//
//   - This node has no copy of the partition, and none is planned for it.
//   - Other nodes that are up have all the complete copies that the replication factor asks for.
//   - All nodes know that, and requests that started earlier have had their second to finish.
//   - The copies were confirmed by a nil from [ClusterKit.HandlePartitionChange] hooks, or by
//     [ClusterKit.Acknowledge]. So a program with a [ClusterKit.OnPartitionChange] hook needs
//     [Options.ExplicitAcknowledge]. Otherwise it keeps its data, and [ClusterKit.Warnings] says so.
//
// After each start, it is also called for every partition that this node does not hold. That
// covers partitions that left while the node was down, and deletions that a crash interrupted.
// So the hook must succeed if there are no data. If it returns an error or panics, the error is
// logged and all release hooks are called again, after a delay that doubles up to 30 seconds.
//
// The hook must finish its work before it returns. It never runs at the same time as a hook of
// [ClusterKit.HandlePartitionChange] for the same partition. Partitions do not wait for each other.
//
// The context ends when the node stops, and when the data may be needed again. The hook should
// then return soon, and may leave a part of the data. If the partition has returned, this node
// does not become its primary before that, and the copy hook runs afterwards. It must copy
// everything, so first delete any record of how much this node has.
//
// With [Options.ManagedReplication], accept data for a new copy only when the copy hook has been
// called for it. A copy that was assigned while this hook ran is replaced, as by
// [ClusterKit.RebuildReplica]. With [Options.ExplicitAcknowledge], stop copying in the background
// when the context of the copy hook ends.
//
// When the node has left the cluster, [ClusterKit.Shutdown] waits up to five seconds for the last
// calls. A node that was removed while it was down gets no calls, because it cannot start.
//
// Add hooks before [ClusterKit.Start]. HandlePartitionRelease panics afterwards, and if the hook
// is nil.
func (ck *ClusterKit) HandlePartitionRelease(hook func(ctx context.Context, partitionID string) error) {
	ck.plane().HandlePartitionRelease(hook)
}

// OnEvent adds a handler for changes in the cluster: nodes that join, leave and return,
// the start and end of a rebalance, and changes of health. Every node derives the
// events from its own map. There is no history: the first event is the first change
// after this node has joined.
//
// Each handler has its own goroutine and receives one event at a time, so a slow
// handler delays only itself. Changes that were undone before it was ready are skipped.
// If it panics, the panic is logged and the handler is called for the next event.
//
// Add handlers before [ClusterKit.Start]. OnEvent panics afterwards, and if the handler
// is nil. A handler may call any method of ClusterKit. [ClusterKit.Stop] waits for
// running handlers.
func (ck *ClusterKit) OnEvent(handler func(Event)) { ck.plane().OnEvent(handler) }
