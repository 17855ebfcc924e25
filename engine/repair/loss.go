package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// AcceptLoss makes a partition continue with the data that its replicas can still read. It repairs this
// node's replica as far as possible, gives up the rest, and waits until the other in-sync replicas
// have followed. It is idempotent, and only an operator may cause it.
func (m *Manager) AcceptLoss(ctx context.Context, id uint32) error {
	if m.Health(id) != Intact {
		if err := m.mayAcceptLoss(id); err != nil {
			return err
		}
		m.opts.Logger.Warn("an operator accepts the loss of data that no replica can repair", "partition", id)
		if _, err := m.attempt(ctx, id, m.opts.Storage.AcceptLoss); err != nil {
			return err
		}
	}
	isCorrupt := func(p peerHealth) bool { return p.Health != Intact }
	for m.Health(id) == Intact {
		if !slices.ContainsFunc(m.askPeers(ctx, id, false), isCorrupt) {
			return ctx.Err()
		}
		if err := sleep.For(ctx, pollInterval); err != nil {
			return err
		}
	}
	return errors.New("more corruption was found meanwhile: retry")
}

// mayAcceptLoss returns an error if the replica is beyond repair, or an unreachable node may have the data.
func (m *Manager) mayAcceptLoss(id uint32) error {
	if m.Health(id) == Discarded {
		return errors.New("the replica cannot be repaired in place: restore a backup, unless another replica takes over")
	}
	for _, node := range m.opts.Map().Nodes {
		if !node.Alive {
			return fmt.Errorf("%s is down, and may have the lost data: start it, or remove it from the cluster", node.ID)
		}
	}
	return nil
}
