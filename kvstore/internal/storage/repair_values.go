package storage

import (
	"context"
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// This file repairs values whose keys and headers are intact. The hash of an item covers its key,
// its version and the checksum of its data. An item with the same hash is therefore the same write,
// even if it comes from a replica that is outdated or corrupt elsewhere.

// repairBatch is how many items one request or one transaction of a repair has at most.
const repairBatch = 128

// scanValues reads all values, and repairs the corrupt ones.
func (r *repair) scanValues(ctx context.Context) error {
	var corrupt []string
	flush := func() error {
		keys := corrupt
		corrupt = nil
		return r.repairValues(ctx, keys)
	}
	v := verification{store: r.store, limit: r.store.limitOf(r.BytesPerSecond)}
	v.onCorrupt = func(key []byte) error {
		corrupt = append(corrupt, string(key))
		if len(corrupt) < repairBatch {
			return nil
		}
		return flush()
	}
	if err := v.run(ctx, r.generation.Partition, shortRest); err != nil {
		return err
	}
	return flush()
}

// repairValues repairs those of the keys that are still corrupt, and records which remain so.
func (r *repair) repairValues(ctx context.Context, keys []string) error {
	for batch := range slices.Chunk(keys, repairBatch) {
		wanted, err := r.stillCorrupt(batch)
		if err != nil {
			return err
		}
		for _, source := range r.Sources {
			wanted, err = r.fetchValues(ctx, source, wanted, r.storeValues)
			if err != nil {
				return err
			}
		}
		if r.deletesLost {
			if err := r.deleteLost(wanted); err != nil {
				return err
			}
			wanted = nil
		}
		r.update(func(d *damage) {
			for _, key := range batch {
				delete(d.values, key)
			}
			for _, id := range wanted {
				d.recordValue(id.Key, valueLost)
			}
		})
	}
	return ctx.Err()
}

// stillCorrupt returns the items of the keys that cannot be read.
func (r *repair) stillCorrupt(keys []string) (corrupt []ItemID, err error) {
	err = r.store.withSnapshot(r.generation.Partition, func(snapshot *ReadSnapshot) error {
		corrupt = nil
		for _, name := range keys {
			key := []byte(name)
			stored, err := snapshot.stored(r.generation, key)
			if errors.Is(err, ErrNotFound) {
				continue
			}
			if err != nil {
				return r.store.notice(r.generation, err)
			}
			if _, err := r.store.read(r.generation, key, stored); err != nil {
				corrupt = append(corrupt, idOf(&r.hasher, key, stored))
			}
		}
		return nil
	})
	return corrupt, err
}

// fetchValues passes the wanted items that a source has to use, and returns the others.
func (r *repair) fetchValues(ctx context.Context, source Source, wanted []ItemID, use func([]Item) error) (missing []ItemID, err error) {
	for len(wanted) > 0 {
		items, err := source.Items(ctx, wanted)
		if err != nil && r.AcceptLoss { // otherwise the next repair asks again
			return nil, err
		}
		before := len(wanted)
		for _, item := range items {
			hash := r.hasher.HashItem(r.generation.Partition, item)
			wanted = slices.DeleteFunc(wanted, func(id ItemID) bool { return id.Hash == hash })
		}
		if len(wanted) == before {
			break
		}
		if err := use(items); err != nil {
			return nil, err
		}
	}
	return wanted, nil
}

func (r *repair) storeValues(items []Item) error {
	return r.transact(func(p *packer) error { return p.repairValues(r.generation, items) })
}

// repairValues adds the items to the transaction, except those whose keys were written meanwhile.
func (p *packer) repairValues(g layout.Generation, items []Item) error {
	for _, item := range items {
		old, err := p.read(g, item.Key)
		if err != nil {
			return err
		}
		if !old.found || old.hash != p.hasher.HashItem(g.Partition, item) {
			continue
		}
		if err := p.restore(g, item.Key, old, &item); err != nil {
			return err
		}
	}
	return nil
}

// restore replaces the old item of a key, or deletes it if item is nil. Unlike a write, it leaves
// the checkpoint as it is.
func (p *packer) restore(g layout.Generation, key []byte, old current, item *Item) error {
	badgerKey := g.Key(key)
	p.uncommitted = true
	p.store.recent.Remove(p.store.recent.Fingerprint(badgerKey))
	p.usage[g] = p.store.Counter().Add(p.usage[g], -1, old.shape(key))
	if old.at.Length > 0 {
		p.replaced = append(p.replaced, old.at.RefFrom(badgerKey))
	}
	if item == nil {
		return p.txn.Delete(badgerKey)
	}

	stored, err := p.encodeRestored(g, badgerKey, *item)
	if err != nil {
		return err
	}
	p.store.boundsFor(g.Partition).admit(badgerKey[layout.ItemPrefix:])
	p.usage[g] = p.store.Counter().Add(p.usage[g], 1, describe(&p.hasher, stored, key).shape(key))
	return p.txn.Set(badgerKey, stored)
}

func (p *packer) encodeRestored(g layout.Generation, badgerKey []byte, item Item) (layout.Stored, error) {
	if item.Placeholder != nil {
		return layout.AppendPlaceholder(nil, item), nil
	}
	if p.writer == nil && p.store.opts.LargeValue.Large(len(item.Data)) {
		if err := p.beginRun(g, minOwnRunBytes); err != nil {
			return nil, err
		}
	}
	return p.encode(g, badgerKey, item.Value)
}
