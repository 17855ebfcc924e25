package data

import (
	"context"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// This file gives the cluster its default MinInSync, as soon as a node has a storage or calls Replicate.

// minInSyncCommand returns what this node knows about the origin of MinInSync. If it has created the
// cluster with more than 1, an operator has lowered the number.
func (d *Data) minInSyncCommand() state.ResolveMinInSync {
	id := d.Dir.Identity()
	wasHigher := id.Founder && id.Config != nil && max(id.Config.MinInSync, id.Config.PendingMinInSync) > 1
	return state.ResolveMinInSync{KeepOne: d.MinInSync == 1 || wasHigher}
}

// resolveMinInSync returns when the map of this node has the origin of MinInSync, or is too old for it.
func (d *Data) resolveMinInSync(ctx context.Context) error {
	if d.Managed || !d.resolve.IsDue(d.Map()) {
		return nil
	}
	if _, err := d.Proposer.Propose(ctx, d.resolve); err != nil {
		return err
	}
	return d.Life.Await(ctx, func() bool { return !d.resolve.IsDue(d.Map()) })
}

// keepResolvingMinInSync runs until the origin is resolved. During an upgrade, that waits for the last node.
func (d *Data) keepResolvingMinInSync(ctx context.Context) {
	isPossible := func() bool { return d.HoldsLease() && d.resolve.CheckProtocol(d.Map()) == nil }
	for d.Life.Await(ctx, isPossible) == nil && d.resolveMinInSync(ctx) != nil {
		if sleep.For(ctx, wait.MaxRetry) != nil {
			return
		}
	}
}
