package sim

import (
	"math"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// backUp sometimes copies the disk, so that a later fault can restore that
// state.
func (n *node) backUp() {
	if n.w.chance(0.05) {
		n.backup = n.disk.Clone()
	}
}

// forget crashes a node and removes the end of its log: everything since the
// last backup, although it was synced. Sometimes it removes the whole log. The
// storage keeps its data.
func (w *world) forget(n *node, d time.Duration) {
	if n.backup == nil || n.backup.Store != n.disk.Store || !w.mayLose(n) {
		return
	}
	w.note("forget", n.id, n.backup.Log.End(), 0, 0)
	w.count(forgotten)
	n.crash()
	n.owed = max(n.owed, n.disk.End())
	n.disk.Log = n.backup.Clone().Log
	if n.disk.Storage.At.LSN > 0 && w.chance(0.2) {
		w.count(lostLogs)
		// As in a real node, the assignment of the data is unknown now.
		n.disk.Log = Log{State: partition.State{Incarnation: math.MaxUint64}}
	}
	w.startAfter(n, d)
}

// rollBack crashes a node and restores its whole disk from the last backup.
func (w *world) rollBack(n *node, d time.Duration) {
	if n.backup == nil || n.backup.Store != n.disk.Store || !w.mayLose(n) {
		return
	}
	w.note("roll back", n.id, n.backup.Storage.At.LSN, 0, 0)
	w.count(rollbacks)
	n.crash()
	n.owed = max(n.owed, n.disk.End())
	n.disk = *n.backup.Clone()
	w.startAfter(n, d)
}

// mayLose reports whether the cluster must survive the loss of this node's
// disk. The guarantees cover the loss of one disk at a time. So there must be
// another in-sync copy, and every other in-sync copy must be complete.
func (w *world) mayLose(n *node) bool {
	return w.control.view.MinInSync >= 2 && len(w.control.view.InSync) >= 2 && w.completeExcept(n)
}

// completeExcept reports whether all in-sync copies are complete, apart from that on n.
func (w *world) completeExcept(n *node) bool {
	if !w.disksKnown() || w.lossy() {
		return false
	}
	return !slices.ContainsFunc(w.control.view.InSync, func(m partition.Member) bool {
		other := w.nodes[nodeOf(m)]
		return other != n && (!other.disk.Holds(w.ledger.end()) || other.committed < other.owed || other.disk.State.Incarnation != m.Incarnation)
	})
}
