package follower

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/ledger"
)

// Any item may be the last copy of an acknowledged write. So a node saves it before it is replaced or
// deleted, unless the partition has a later write of its key, or remembers a later deletion.

// Replacing has items that nothing is known to have superseded, and that are about to be removed.
type Replacing struct {
	Items []Surplus
	// History is that of an in-sync replica.
	History ledger.History
}

// WithoutDeleted asks a member for the history of items, and leaves out those that it has deleted.
func (h *Host) WithoutDeleted(ctx context.Context, partition int, member topology.Member, items []Surplus) (Replacing, error) {
	if len(items) == 0 {
		return Replacing{}, nil
	}
	var keys []string
	for _, item := range items {
		keys = append(keys, item.Key)
	}
	history, err := h.History(ctx, partition, member, keys)
	isDeleted := func(item Surplus) bool { return history.HasDeleted(item.Summary) }
	return Replacing{Items: slices.DeleteFunc(items, isDeleted), History: history}, err
}

// Save saves those of the items that this node has.
func (h *Host) Save(ctx context.Context, partition int, replacing Replacing) error {
	p := h.Partition(partition)
	var lost, discarded []appdata.Summary
	for _, item := range replacing.Items {
		switch {
		case h.isVolatile() && item.Other != item.Version: // memory loses items only all at once: see saveLeftovers
		case h.isLost(p, item, replacing.History):
			lost = append(lost, item.Summary)
		default:
			discarded = append(discarded, item.Summary)
		}
	}
	if err := h.saveHeld(ctx, p.ID, lost, h.Salvage.SaveLost); err != nil {
		return err
	}
	return h.saveHeld(ctx, p.ID, discarded, h.Salvage.SaveDiscarded)
}

func (h *Host) isVolatile() bool { return strings.HasPrefix(h.Store, state.VolatilePrefix) }

// isLost decides whether an operator is warned about a saved item. The harmless causes are a write
// that has failed, a deletion that the history has forgotten, and a corrupt value.
func (h *Host) isLost(p *topology.Partition, item Surplus, history ledger.History) bool {
	var reached, confirmed appdata.Version
	if h.Ledger != nil {
		reached, confirmed = h.Ledger.Progress(p.ID)
	}
	_, isMember := state.CopyOn(p, h.ID, h.Store)
	isForeign := item.Version.Epoch > p.Epoch
	isSkipped := slices.ContainsFunc(history.Gaps, func(gap ledger.Gap) bool {
		return gap.HasLost(item.Version, confirmed) || h.Ledger != nil && h.Ledger.IsForgotten(p.ID, gap, item.Version)
	})
	// The items of a partition that this node has never held are no failed writes.
	isUnconfirmed := item.Version.After(confirmed) && (isMember || confirmed.IsAssigned())
	switch {
	case item.Other == item.Version:
		return !item.Outvoted
	case isForeign && !isMember, isSkipped:
		return true
	case isUnconfirmed, h.Guard != nil && h.Guard.HasFailed(p.ID, item.Summary):
		return false
	default:
		return item.Other.IsAssigned() || history.Covers(reached) || h.isEligible(p.Index) || h.Map().Metadata[DeletionsKey] == ""
	}
}

// saveHeld calls save with batches of the local items that match the summaries.
func (h *Host) saveHeld(ctx context.Context, partitionID string, summaries []appdata.Summary, save func(string, []appdata.Item) error) error {
	var batch []appdata.Item
	size := 0
	for i, summary := range summaries {
		item, err := h.Storage.Get(ctx, partitionID, summary.Key)
		if err != nil {
			return err
		}
		if item.Summary() == summary {
			batch = append(batch, item)
			size += item.Size()
		}
		if len(batch) == 0 || size < appdata.BatchBytes && i < len(summaries)-1 {
			continue
		}
		if err := save(partitionID, batch); err != nil {
			return &appdata.Error{Cause: fmt.Errorf("save items before they are removed: %w", err)}
		}
		batch = nil
		size = 0
	}
	return nil
}

// saveLastCopies saves the items of a local page that no in-sync replica has or has superseded. One
// response is normally enough to show that there are none.
func (h *Host) saveLastCopies(ctx context.Context, partition int, page appdata.Page, local Listing) error {
	var last Replacing
	var errs []error
	for _, member := range h.Partition(partition).InSync {
		surplus, err := h.SurplusOver(ctx, partition, member, page, local)
		if err == nil {
			last, err = h.WithoutDeleted(ctx, partition, member, surplus)
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		if len(last.Items) == 0 {
			return nil
		}
		local.Summaries = nil
		for _, item := range last.Items {
			local.Summaries = append(local.Summaries, item.Summary)
		}
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	return h.Save(ctx, partition, last)
}

// SaveRewritten saves the items whose keys have a later version only because a repair has given it
// to an older value.
func (h *Host) SaveRewritten(ctx context.Context, p *topology.Partition, history ledger.History) error {
	if !h.Reached(p).IsAssigned() {
		return nil
	}
	replacing := Replacing{History: history}
	for _, rewrite := range h.Ledger.UnknownRewrites(p.ID, history.Rewrites) {
		item, err := h.Storage.Get(ctx, p.ID, rewrite.Key)
		if err != nil {
			return err
		}
		if !item.Deleted && item.Version.After(rewrite.From) && rewrite.To.After(item.Version) {
			replacing.Items = append(replacing.Items, Surplus{Summary: item.Summary(), Other: rewrite.From})
		}
	}
	return h.Save(ctx, p.Index, replacing)
}

// Reached returns the last sequence number at which the ledger has seen this replica in sync, or zero.
func (h *Host) Reached(p *topology.Partition) (reached appdata.Version) {
	if h.Ledger != nil {
		reached, _ = h.Ledger.Progress(p.ID)
	}
	return reached
}

// SaveAndCondemn saves the last copies of a learner, and lets its next copy begin with an empty partition.
func (h *Host) SaveAndCondemn(ctx context.Context, p *topology.Partition) error {
	if err := h.saveAllLastCopies(ctx, p); err != nil {
		return err
	}
	r := h.replica(p.Index)
	if err := r.busy.Acquire(ctx, 1); err != nil {
		return err
	}
	defer r.busy.Release(1)
	r.condemned = true
	return nil
}

// saveBeforeRelease does not rely on the map, which cannot tell whether the storage of the in-sync
// replicas still has the data. r.busy is held.
func (h *Host) saveBeforeRelease(ctx context.Context, r *replica, p *topology.Partition) error {
	if h.isVolatile() {
		return h.saveLeftovers(ctx, r, p)
	}
	if h.Reached(p).IsAssigned() {
		history, err := h.inSyncHistory(ctx, p)
		if err != nil {
			return err
		}
		if err := h.SaveRewritten(ctx, p, history); err != nil {
			return err
		}
	}
	return h.saveAllLastCopies(ctx, p)
}

func (h *Host) saveAllLastCopies(ctx context.Context, p *topology.Partition) error {
	return h.forEachPage(ctx, p.ID, func(page appdata.Page, local Listing) error {
		return h.saveLastCopies(ctx, p.Index, page, local)
	})
}

// saveLeftovers saves all items if the partition has restarted empty since a DB stored them. r.busy is held.
func (h *Host) saveLeftovers(ctx context.Context, r *replica, p *topology.Partition) error {
	if !r.hasLeftovers(p) || !h.replicates.Load() {
		return nil
	}
	return h.forEachPage(ctx, p.ID, func(_ appdata.Page, local Listing) error {
		values := slices.DeleteFunc(local.Summaries, func(item appdata.Summary) bool { return item.Deleted })
		return h.saveHeld(ctx, p.ID, values, h.Salvage.SaveLost)
	})
}

func (h *Host) forEachPage(ctx context.Context, partitionID string, visit func(appdata.Page, Listing) error) error {
	page := appdata.Extent{}.Next(appdata.BatchBytes)
	for {
		local, err := h.ListLocal(ctx, partitionID, page)
		if err != nil || local.Extent.Items == 0 {
			return err
		}
		if err := visit(page, local); err != nil {
			return err
		}
		page = local.Extent.Next(appdata.BatchBytes)
	}
}
