package replica

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Unstored returns the last entry in the overlay, and how many keys it has at most.
func (r *Replica) Unstored() (lsn uint64, keys int) {
	r.overlay.mu.RLock()
	defer r.overlay.mu.RUnlock()
	for _, t := range r.overlay.tables {
		lsn = t.through.LSN
		keys += len(t.keys)
	}
	return lsn, keys
}

// Usage returns the keys and bytes of each space after the entry at lsn. It looks the keys of the
// overlay up in the storage, because the overlay does not know which of them are new. If the applier
// stores a later entry meanwhile, the result is wrong, and the storage's own figure is newer.
func (r *Replica) Usage(ctx context.Context) (usage storage.Usages, lsn uint64, err error) {
	shapes, lsn := r.overlay.shapes()
	usage, err = r.node.storage.UsageWith(ctx, r.ID(), shapes)
	return usage, lsn, err
}

// shapes returns the newest state of each key, and the last entry.
func (o *overlay) shapes() (shapes []storage.Shape, lsn uint64) {
	o.mu.RLock()
	defer o.mu.RUnlock()
	for i, t := range o.tables {
		lsn = t.through.LSN
		shapes = slices.Grow(shapes, len(t.keys))
		for key, c := range t.keys {
			if anyHas(o.tables[i+1:], key) {
				continue
			}
			shapes = append(shapes, storage.Shape{
				Key:        []byte(key),
				ValueBytes: len(c.value),
				Exists:     c.kind == effect.Set,
				Expires:    c.expires != 0,
			})
		}
	}
	return shapes, lsn
}

func anyHas(tables []*table, key string) bool {
	for _, t := range tables {
		if _, ok := t.keys[key]; ok {
			return true
		}
	}
	return false
}
