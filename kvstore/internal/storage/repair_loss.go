package storage

import (
	"context"
	"errors"
	"fmt"
)

// This file has what a repair does without a proof, once an operator has accepted the loss of data:
// see [RepairOptions.AcceptLoss].

// acceptLoss removes the corruption that a repair has left.
func (r *repair) acceptLoss(ctx context.Context) error {
	restored, err := r.restoreKeys(ctx, (*keyRepair).restoreReadable)
	if err != nil || restored {
		return err
	}
	return r.deleteUnreadable(ctx)
}

// restoreReadable makes the keys that any in-sync replica can read the data of the partition. The
// deficit goes last, because the other replicas then adopt these keys.
func (k *keyRepair) restoreReadable(ctx context.Context) (restored bool, err error) {
	corrections, err := k.salvageKeys(ctx)
	if err != nil {
		return false, err
	}
	if err := k.apply(ctx, corrections); err != nil {
		return false, err
	}
	return true, k.deleteUnreadable(ctx)
}

// salvageKeys returns the corrections that give each key its newest readable item among the in-sync
// replicas. They delete nothing, because the other replicas will adopt the keys of this one.
func (k *keyRepair) salvageKeys(ctx context.Context) ([]correction, error) {
	newest := correctionsByKey{}
	for _, source := range k.Sources {
		if !source.InSync() {
			continue
		}
		diff, err := k.compareWith(ctx, source)
		if err != nil {
			return nil, err
		}
		if !diff.current {
			return nil, errors.New("storage: an in-sync replica has not stored the same entries yet")
		}
		for _, c := range diff.corrections {
			if c.likely && c.item != nil {
				newest.keepNewest(c)
			}
		}
	}
	return newest.sorted(), nil
}

// deleteUnreadable asks the sources once more for all corrupt values, and deletes those that none has.
func (r *repair) deleteUnreadable(ctx context.Context) error {
	r.deletesLost = true
	r.update(func(d *damage) { d.scanned = true })
	if err := r.repairValues(ctx, r.corruptKeys()); err != nil {
		return err
	}
	return r.scanValues(ctx)
}

// deleteLost deletes items that no source has, unless their keys were written meanwhile. It subtracts
// them from the checkpoint, so a deficit stays the same.
func (r *repair) deleteLost(lost []ItemID) error {
	if len(lost) == 0 {
		return nil
	}
	partition := r.generation.Partition
	var keys [][]byte
	err := r.transact(func(p *packer) error {
		c := p.checkpoint(partition)
		for _, id := range lost {
			old, err := p.readEvenIfCorrupt(r.generation, id.Key)
			if err != nil {
				return err
			}
			if !old.found || old.hash != id.Hash {
				continue
			}
			if err := p.restore(r.generation, id.Key, old, nil); err != nil {
				return err
			}
			c.Sum.remove(old.hash)
			keys = append(keys, id.Key)
		}
		p.checkpoints[partition] = c
		return nil
	})
	if err != nil {
		return err
	}
	r.store.opts.Logger.Warn("deleted keys whose values no node can read", "partition", partition, "stored_keys", fmt.Sprintf("%.100q", keys))
	r.OnKeysRestored(keys)
	return nil
}
