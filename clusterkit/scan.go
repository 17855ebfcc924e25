package clusterkit

import (
	"context"
	"iter"

	"github.com/skshohagmiah/clusterkit/db"
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// Range selects the keys of [DB.Scan]. A key must meet all fields that are not empty, so the zero
// Range selects all keys. Keys are compared by their bytes.
type Range struct {
	// Prefix selects the keys that begin with it.
	Prefix string
	// Start selects that key and all higher ones.
	Start string
	// End selects the keys below it.
	End string
	// After selects the keys above it. To continue a scan, on any node, set it to the last key that
	// the scan has returned.
	After string
}

// Scan returns the items of a range from all partitions, in the order of their keys:
//
//	for item, err := range db.Scan(ctx, clusterkit.Range{Prefix: "orders/ann/"}) {
//		if err != nil {
//			return err
//		}
//		fmt.Println(item.Key)
//	}
//
// Each key that exists throughout the scan is returned exactly once, also across failovers and
// migrations. A scan is no snapshot. For each key, it sees what [DB.Read] could have returned at some
// moment since the loop began. So it may miss concurrent writes, but no failover undoes what it has seen.
//
// An error ends the sequence, and means that the list is incomplete. It matches [ErrUnavailable] if
// a partition has been unavailable for ten seconds, or the context has ended. It matches [ErrRefused]
// if a field of the range exceeds the size limit of an item.
//
// The loop may take any time, stop early, change the values, and call the DB. Each loop over the
// sequence is a new scan. A scan buffers up to 16 MiB, plus one larger item and one key per partition.
func (d *DB) Scan(ctx context.Context, keys Range) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		err := d.inner.Scan(ctx, db.Range(keys), func(item appdata.Item) bool { return yield(publicItem(item), nil) })
		if err != nil {
			yield(Item{}, err)
		}
	}
}
