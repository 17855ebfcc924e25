package membership

import (
	"context"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
)

// confirmDepartures tells the leader when this node has a map in which one of its copies has left
// an in-sync set. Writes then need not wait for the end of its read lease.
func (ms *Membership) confirmDepartures(ctx context.Context) {
	for m := range ms.Watch(ctx) {
		confirmation := state.ConfirmDepartures{Store: ms.StoreID, MapVersion: m.Version}
		if !ms.Joined(m) || !confirmation.Changes(m) {
			continue
		}
		if _, err := ms.Proposer.Propose(ctx, confirmation); err != nil && ctx.Err() == nil {
			ms.Log.Debug("cannot confirm that copies have left their in-sync sets", "error", err)
		}
	}
}
