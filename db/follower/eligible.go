package follower

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/ledger"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// RevokeEligible returns nil once the map of this node shows no eligible replica in the epoch of
// led. The primary may then reveal a write that only the in-sync replicas have.
func (h *Host) RevokeEligible(ctx context.Context, led *topology.Partition) error {
	var proposed uint64 // the version of the partition for which the leader has responded
	for {
		p := h.Partition(led.Index)
		switch {
		case p.Epoch != led.Epoch:
			return errors.New("the primary has changed")
		case len(p.Eligible) == 0:
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("the cluster has not recorded that a replica of %s misses a write: %w", p.ID, ctx.Err())
		case p.Version != proposed:
			h.syncLedger(ctx)
			attempt, cancel := context.WithTimeout(ctx, proposeTimeout)
			err := h.Propose(attempt, state.RevokeEligible{Partition: p.Index, Version: p.Version})
			cancel()
			if err == nil || errors.Is(err, fault.ErrStale) {
				proposed = p.Version
			}
		}
		_ = sleep.For(ctx, time.Millisecond)
	}
}

// ledgerSyncTimeout keeps a data directory that hangs from blocking the replication.
const ledgerSyncTimeout = 500 * time.Millisecond

// syncLedger makes this node's positions durable when a replica is left behind. After a power failure,
// that replica could otherwise present a key as lost that this node has deleted and purged since.
func (h *Host) syncLedger(ctx context.Context) {
	if h.Ledger == nil || h.Ledger.IsVolatile() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ledgerSyncTimeout)
	defer cancel()
	_, _ = Detached(ctx, h, func() (struct{}, error) { return struct{}{}, h.Ledger.Sync() }) // a failure risks no data
}

// syncAfterChange calls [Host.syncLedger] once for each version of a partition. r.busy is held.
func (h *Host) syncAfterChange(ctx context.Context, r *replica, p *topology.Partition) {
	if r.syncedVersion != p.Version {
		r.syncedVersion = p.Version
		h.syncLedger(ctx)
	}
}

func (h *Host) isEligible(partition int) bool {
	return state.IsEligible(h.Partition(partition), topology.Member{Node: h.ID, Store: h.Store})
}

// IsSettled reports whether the eligible replicas certainly have all writes of the one on this node.
// Unlike the pending keys, the result survives a restart.
func (h *Host) IsSettled(p *topology.Partition) bool {
	return h.Ledger.IsSettled(p.ID)
}

// confirm records [Request.Clean] in the ledger. r.busy is held.
func (h *Host) confirm(req Request) {
	p := h.Partition(req.Partition)
	switch {
	case h.Ledger == nil || !req.Clean:
	case !p.IsInSync(req.Member): // a learner may still have a write that the primary lacks
	case req.Op == OpSettle:
		h.Ledger.Settle(p.ID, req.Sequence)
	default:
		h.Ledger.Confirm(p.ID, req.Sequence)
	}
}

// CaughtUp gives a learner the position and the history of its primary. It settles the learner, unless a
// write is pending on it.
func (h *Host) CaughtUp(p *topology.Partition, latest appdata.Version, history ledger.History) {
	h.Ledger.CaughtUp(p.ID, history)
	r := h.replica(p.Index)
	r.lastEpoch.Store(latest.Epoch)
	if !r.busy.TryAcquire(1) {
		return
	}
	defer r.busy.Release(1)
	if len(r.sequence.pendingKeys()) == 0 {
		h.Ledger.Settle(p.ID, latest)
	}
}
