package follower

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// proposeTimeout limits one proposal, so that a primary notices a late response of the replica.
const proposeTimeout = time.Second

// Evict replaces a member with a new learner on the same node. It makes one attempt, and waits
// until the map of this node shows the result.
func (h *Host) Evict(ctx context.Context, p *topology.Partition, member topology.Member) error {
	return h.evict(ctx, p, member, state.RebuildReplica{})
}

// Spare is like [Host.Evict], for an intact replica on a degraded node.
func (h *Host) Spare(ctx context.Context, p *topology.Partition, member topology.Member) error {
	return h.evict(ctx, p, member, state.RebuildReplica{Degraded: true})
}

func (h *Host) evict(ctx context.Context, p *topology.Partition, member topology.Member, command state.RebuildReplica) error {
	h.syncLedger(ctx)
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	command.RebuildReplicaRequest = state.RebuildReplicaRequest{Partition: p.Index, Epoch: p.Epoch, Member: member}
	if err := h.Propose(ctx, command); err != nil {
		return err
	}
	for h.Partition(p.Index).IsMember(member) && ctx.Err() == nil {
		_ = sleep.For(ctx, time.Millisecond)
	}
	return nil
}

// StepDown evicts the primary's own replica, which makes another one the primary. It insists on a
// new epoch, because this node never serves the old one again. It reports whether the eviction is
// known to have ended the epoch.
func (h *Host) StepDown(p *topology.Partition) (evicted bool) {
	self, _ := state.CopyOn(p, h.ID, h.Store)
	h.GiveUp(p.Index, p.Epoch)
	for h.Context.Err() == nil && h.Partition(p.Index).Epoch == p.Epoch {
		err := h.Evict(h.Context, p, self)
		evicted = evicted || err == nil
		if errors.Is(err, fault.ErrStale) { // the other replicas have gone down meanwhile
			req := state.TransferRequest{Partition: p.Index, Epoch: p.Epoch, From: h.ID, To: h.ID}
			err = h.Propose(h.Context, state.Transfer{TransferRequest: req})
		}
		if err != nil {
			_ = sleep.For(h.Context, wait.MaxRetry)
		}
	}
	return evicted
}

// CanSpareOne reports whether a partition accepts writes with one in-sync replica less.
func CanSpareOne(m *topology.Map, p *topology.Partition) bool {
	return topology.LiveInSync(m, p) > max(1, m.Config.MinInSync)
}
