package repair

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// deletion is a request to delete this node's data of a partition. Manager.mu guards it.
type deletion struct {
	approved bool
	cancel   context.CancelFunc
}

// Follow receives each map before the replicas do, always from the same goroutine.
func (m *Manager) Follow(cluster *clusterkit.Map) {
	m.followed.Store(cluster)
	m.highestFactor.Store(max(m.highestFactor.Load(), int64(cluster.Config.ReplicationFactor)))
}

// MayDelete reports whether the node may delete its data of a partition, which has moved away or is
// being rebuilt. The data may have the last intact copy of a key, so the first call only starts to
// ask the in-sync replicas. When the result is true, the caller must delete the data.
func (m *Manager) MayDelete(id uint32) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	d := m.deletions[id]
	if d == nil {
		ctx, cancel := context.WithCancel(m.ctx)
		d = &deletion{cancel: cancel}
		m.deletions[id] = d
		m.wg.Go(func() { m.approve(ctx, id, d) })
	}
	if d.approved {
		delete(m.deletions, id)
	}
	return d.approved
}

// Deleting reports whether the data of a partition wait for [Manager.MayDelete].
func (m *Manager) Deleting(id uint32) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.deletions[id] != nil
}

// CancelDeletion forgets the request for a partition whose data are in use again.
func (m *Manager) CancelDeletion(id uint32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if d := m.deletions[id]; d != nil {
		d.cancel()
		delete(m.deletions, id)
	}
}

// approve waits until no replica needs the data.
func (m *Manager) approve(ctx context.Context, id uint32, d *deletion) {
	defer d.cancel()
	for m.isNeeded(ctx, id) {
		if sleep.For(ctx, pollInterval) != nil {
			return
		}
	}
	m.mu.Lock()
	d.approved = true
	m.mu.Unlock()
	m.opts.OnDeletable()
}

func (m *Manager) isNeeded(ctx context.Context, id uint32) bool {
	cluster := m.followed.Load()
	p := &cluster.Partitions[id]
	self, assigned := cluster.CurrentMember(p, m.opts.Self)
	if assigned && p.IsInSync(self) {
		// An operator has accepted the loss of the other replicas. The partition continues with these data.
		return m.Health(id) != Discarded
	}
	peers := m.askPeers(ctx, id, false)
	if mayNeedCaller(peers) {
		return true
	}
	if !assigned {
		// An older map may not show yet that the primary lacks entries of this replica.
		served := slices.ContainsFunc(peers, func(other peerHealth) bool {
			return other.Serving == p.Epoch && other.Version <= p.Version
		})
		if !served || len(peers) < min(safeReplicas, len(p.Desired)) {
			return true
		}
		if int64(len(peers)) >= m.highestFactor.Load() {
			return false // a move has just read all data, to write the new replica
		}
	}
	// No new replica has taken the place of this one, so the others may have unnoticed corruption.
	return mayNeedCaller(m.askPeers(ctx, id, true))
}

// safeReplicas is how many in-sync replicas must respond before a former one is deleted.
const safeReplicas = 2

func mayNeedCaller(peers []peerHealth) bool {
	return len(peers) == 0 || slices.ContainsFunc(peers, peerHealth.needsCaller)
}

// needsCaller reports whether the replica may lack something that the caller has.
func (r healthResponse) needsCaller() bool {
	if r.Health == LostValues {
		return !r.Searched
	}
	return r.Health != Intact
}
