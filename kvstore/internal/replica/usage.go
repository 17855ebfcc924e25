package replica

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Unstored describes the committed writes that are not in the storage yet. lsn is the number of
// their last log entry, or 0 if there are none. keys is an upper bound for the number of their
// keys.
func (r *Replica) Unstored() (lsn uint64, keys int) {
	r.overlay.mu.RLock()
	defer r.overlay.mu.RUnlock()
	for _, t := range r.overlay.tables {
		lsn = t.through.LSN
		keys += len(t.keys)
	}
	return lsn, keys
}

// Usage returns the number of keys and bytes in each key space, such as a database, after the log
// entry at lsn. It starts from the storage's figures, and adds the writes in the [overlay]. For
// that it looks each of their keys up in the storage, because the overlay does not know whether a
// write has created its key or replaced a value.
//
// If a later entry than lsn reaches the storage during the call, the result is wrong. The caller
// should then use the storage's own figures, which are newer.
func (r *Replica) Usage(ctx context.Context) (usage storage.Usages, lsn uint64, err error) {
	shapes, lsn := r.overlay.shapes()
	usage, err = r.node.storage.UsageWith(ctx, r.ID(), shapes)
	return usage, lsn, err
}

// shapes describes the newest write of each key in the [overlay] without its data: whether the key
// exists, its size, and whether it expires. lsn is the number of the overlay's last log entry.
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
