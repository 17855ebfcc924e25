package engine

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/repair"
)

// Package repair repairs a corrupt replica in place. A replica whose data are [repair.Discarded] is
// rebuilt instead, in these steps. A crash may happen between any of them.
//
//   - This node asks the control plane to replace the replica. One entry removes
//     it from the in-sync set and gives it a new incarnation, so that its
//     old acknowledgements no longer count. A primary first hands over.
//   - When the node sees the new incarnation in the map, it waits for [repair.Manager.MayDelete].
//     It then deletes the log and the data, and keeps the promised epoch.
//   - After the deletion, the replica starts like any newly assigned one.
//
// The last in-sync replica is not replaced. It serves the data that can still be read.

func newRepairs(n *Node) *repair.Manager {
	return repair.New(n.ctx, repair.Options{
		Self:        n.self.Node,
		Storage:     n.storage,
		Client:      n.client,
		Logger:      n.log,
		Map:         n.cluster.Map,
		Serving:     n.servingEpoch,
		HandOver:    n.HandOverTo,
		OnDeletable: func() { signal(n.dropped) },
	})
}

// AcceptLoss gives up the corrupt data of a partition that this node leads: see [repair.Manager.AcceptLoss].
func (n *Node) AcceptLoss(ctx context.Context, id uint32) error { return n.repairs.AcceptLoss(ctx, id) }

func (n *Node) servingEpoch(id uint32) uint64 {
	if r := n.Replica(id); r != nil {
		return r.Serving()
	}
	return 0
}

// damagedCopies holds what a node knows about its damaged copies, apart from
// their replicas. After the recovery, only the reconcile goroutine uses it.
type damagedCopies struct {
	// lost holds copies without a replica, because their checkpoints cannot be
	// read, or their data end before their logs begin.
	lost map[uint32]partition.State
	// kept holds copies that were reported as the last complete ones.
	kept map[uint32]bool
}

// checkpointLost reports whether the partition has data here whose checkpoint
// cannot be read. The log position of such data is unknown.
func (n *Node) checkpointLost(id uint32) bool {
	_, ok := n.storage.Checkpoint(id)
	return !ok && n.storage.Damaged(id) != nil
}

// markIfBehindLog marks the data as damaged, and returns true, if they lack entries that the
// log has dropped. Files of the storage were then lost. Such a copy gets no replica, because
// as the last one it would serve an earlier state.
func (n *Node) markIfBehindLog(id uint32, base uint64) bool {
	c, _ := n.storage.Checkpoint(id)
	if c.LSN >= base {
		return false
	}
	n.storage.MarkCorrupt(id, c.Generation, fmt.Sprintf("files are missing: the data end at entry %d, and the log begins after entry %d", c.LSN, base))
	return true
}

const lossWarning = "the write-ahead log was lost or reset, and no other replica was more up to date: the last writes may be missing. Check the data or restore a backup; a restart clears this warning"

var damageAdvice = map[repair.Health]string{
	repair.LostValues: "no reachable replica has some of its values: start the nodes that are down, or overwrite or delete the keys that a verification names",
	repair.Corrupt:    "is repaired automatically from the other replicas: if this warning stays, start the nodes that are down",
	repair.Discarded:  "is replaced automatically once another in-sync replica is available: if there is none, restore a backup",
}

// damageWarnings names the damaged copies. The causes are only in the log, because they can
// contain keys.
func (n *Node) damageWarnings() (warnings []string) {
	if n.servesLoss.Load() {
		warnings = append(warnings, lossWarning)
	}
	for _, id := range slices.Sorted(maps.Keys(n.storage.DamagedPartitions())) {
		health := n.repairs.Health(id)
		if advice, corrupt := damageAdvice[health]; corrupt {
			if health.Repairable() {
				advice += "; " + n.storage.LossAdvice(id)
			}
			warnings = append(warnings, fmt.Sprintf("the replica of partition-%d is corrupted, and %s", id, advice))
		}
	}
	return warnings
}

// repair starts the next step for each damaged copy.
func (n *Node) repair() {
	damaged := n.storage.DamagedPartitions()
	if len(damaged) == 0 {
		return
	}
	m := n.cluster.Map()
	if m == nil || !n.present(m) {
		return
	}
	for id, cause := range damaged {
		if int64(id) < int64(len(m.Partitions)) {
			n.repairCopy(m, &m.Partitions[id], cause)
		}
	}
}

func (n *Node) repairCopy(m *clusterkit.Map, p *clusterkit.Partition, cause error) {
	id := uint32(p.Index)
	r := n.Replica(id)
	if health := n.repairs.Health(id); health != repair.Discarded {
		if health.Repairable() && r != nil && !n.repairs.Deleting(id) {
			n.repairs.Start(id)
		}
		return
	}
	self, assigned := m.CurrentMember(p, n.self.Node)
	if !assigned || !n.belongsTo(r, p, self) {
		return // the copy is about to be deleted
	}
	others := slices.DeleteFunc(slices.Clone(p.InSync), func(c clusterkit.Member) bool { return c == self || !m.Present(c) })
	if len(others) == 0 {
		if !n.damaged.kept[id] {
			n.damaged.kept[id] = true
			n.log.Error("a copy is damaged and kept, because no other complete copy is available", "partition", id, "err", cause)
		}
		return
	}
	delete(n.damaged.kept, id)
	if p.Primary == n.self.Node && r != nil {
		n.handOverPartition(id, partition.Member(others[0]))
		return
	}
	n.proposals.RebuildReplica(control.RebuildReplicaRequest{Partition: p.Index, Epoch: p.Epoch, Member: self})
}

// belongsTo reports whether the local data belong to the assignment self. Data without a log are
// assumed to belong to an assignment that is in sync.
func (n *Node) belongsTo(r *Replica, p *clusterkit.Partition, self clusterkit.Member) bool {
	held := n.damaged.lost[uint32(p.Index)].Incarnation
	if r != nil {
		held = r.incarnation
	}
	return held == self.Incarnation || held == unknownIncarnation && p.IsInSync(self)
}

// unusable reports whether the local data must be deleted before the assignment self gets a replica.
func (n *Node) unusable(r *Replica, p *clusterkit.Partition, self clusterkit.Member) bool {
	id := uint32(p.Index)
	if r == nil {
		return n.storage.Damaged(id) != nil
	}
	if n.repairs.Health(id) == repair.Discarded {
		return !n.belongsTo(r, p, self)
	}
	// A former replica is in sync again if an operator has chosen it, after all others were lost.
	return n.repairs.Deleting(id) && !p.IsInSync(self)
}

// discardLost deletes a lost copy whose assignment has changed, once no other replica needs it.
func (n *Node) discardLost(p *clusterkit.Partition, self clusterkit.Member, assigned bool) {
	id := uint32(p.Index)
	state, lost := n.damaged.lost[id]
	if !lost || assigned && n.belongsTo(nil, p, self) || !n.repairs.MayDelete(id) {
		return
	}
	delete(n.damaged.lost, id)
	n.mu.Lock()
	n.released[id] = state.Promise
	n.mu.Unlock()
	n.commitLog.forget(id, nil, partition.State{Promise: state.Promise})
}
