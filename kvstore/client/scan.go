package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// ScanOptions are the options of [Client.Scan]. The zero value is valid.
type ScanOptions struct {
	// PageItems is the number of items per request, at most [api.MaxScanItems].
	// Default 512.
	PageItems int
	// Newer continues the scan with a newer snapshot of a partition if the
	// current one no longer exists, for example because the partition moved.
	// Without it, the scan ends with [api.ErrSnapshotGone]. Keys that exist
	// during the whole scan are still returned exactly once.
	Newer bool
	// KeysOnly leaves out the data of the values, which is much faster if they are large.
	KeysOnly bool
	// Partition is the number of the only partition to scan. Default: all partitions.
	Partition *int
	// Sorted returns the keys of all partitions in the order of their bytes. Start, End and
	// Reverse imply it.
	Sorted bool
	// Start is the lowest key to return, and End the lowest key above the range, in both
	// directions. Empty means no bound.
	Start, End string
	// Reverse begins with the highest key.
	Reverse bool
	// Limit is the maximum number of items of the whole scan. Default: no limit.
	Limit int
	// AllDatabases returns the keys of all databases instead of the client's. Those of a partition
	// come from one snapshot, in the order of the databases. The scan cannot be sorted.
	AllDatabases bool
	// Pieces also returns the stored pieces of collections, as a backup needs them: see [api.Piece].
	// It has no effect on a sorted scan, nor with KeysOnly or Newer.
	// The items of a page then share their memory, so copy the data that you keep for long.
	Pieces bool
	// Pacer, if set, decides the time and the size of each request, in place of PageItems.
	Pacer ScanPacer
}

// ScanPacer throttles a scan.
type ScanPacer interface {
	// NextPage blocks until the scan may request a page, and returns its size: 1 to [api.MaxScanItems] items.
	// The goroutine that iterates calls it, after all items of the previous page. An error ends the scan.
	NextPage(ctx context.Context) (items int, err error)
}

const defaultPageItems = 512

// Item is a key and its value.
type Item struct {
	Key string
	Value
	Database int
	// Type is "" for a string. A collection has a type as in [api.Result.Type], and no data.
	Type string
	// Piece is set only with [ScanOptions.Pieces].
	Piece *api.Piece
}

// Scan returns an iterator over the keys with a prefix and their values. An empty
// prefix matches all keys.
//
// The scan reads one partition after the other, sorted by key. Each partition is
// read from a consistent snapshot, taken when the scan reaches the partition. Keys
// with the same {tag} are in one partition, so a prefix with a complete tag is read
// from one snapshot.
//
// A sorted scan merges all partitions instead, and uses no snapshot. Each key has a state
// that was current at some instant during the request for its page. Keys that exist during
// the whole scan are returned exactly once, also across failovers and moves.
//
// The iterator ends after the first error. A snapshot is released two minutes after
// the last page was read. If the disk of its node is nearly full, it is released
// after ten minutes at the latest.
func (c *Client) Scan(ctx context.Context, prefix string, o ScanOptions) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		query, err := o.query(prefix)
		if err != nil {
			yield(Item{}, fmt.Errorf("scan: %w", err))
			return
		}
		ctx := clusterview.Pin(ctx)
		from := c
		if o.AllDatabases {
			from = c.Database(0)
			query.Set(kvwire.QueryDatabase, kvwire.QueryAllDatabases)
		}
		for left := cmp.Or(o.Limit, math.MaxInt); ; {
			page, err := from.scanPage(ctx, query, o, left)
			if err != nil {
				yield(Item{}, fmt.Errorf("scan %s: %w", quote(prefix), err))
				return
			}
			for _, i := range page.Items {
				if !o.Pieces {
					i.Value = bytes.Clone(i.Value) // a value that the caller keeps must not keep its whole page
				}
				v := Value{Data: i.Value, Version: i.Version, TTL: time.Duration(i.TTL) * time.Millisecond}
				item := Item{Key: string(i.Key), Value: v, Database: i.Database, Type: i.Type, Piece: i.Piece}
				if left--; !yield(item, nil) || left == 0 {
					return
				}
			}
			if page.Cursor == "" {
				return
			}
			query.Del(kvwire.QueryPrefix) // the cursor has it
			query.Set(kvwire.QueryCursor, page.Cursor)
		}
	}
}

// query returns the parameters of the first page, except its limit.
func (o ScanOptions) query(prefix string) (url.Values, error) {
	if o.Limit < 0 {
		return nil, api.Errorf(api.CodeBadRequest, "ScanOptions.Limit is %d: use 1 or more, or 0 for all keys", o.Limit)
	}
	query, err := Range{prefix, o.Start, o.End}.query()
	if err != nil {
		return nil, err
	}
	for name, set := range map[string]bool{kvwire.QueryNewer: o.Newer, kvwire.QuerySorted: o.Sorted, kvwire.QueryReverse: o.Reverse} {
		if set {
			query.Set(name, "true")
		}
	}
	if o.KeysOnly {
		query.Set(kvwire.QueryValues, "false")
	}
	if o.Partition != nil {
		query.Set(kvwire.QueryPartition, strconv.Itoa(*o.Partition))
	}
	return query, nil
}

// maxPageBytes limits the JSON of a page. The last item may exceed the limit of a
// page, and each item has some overhead.
const maxPageBytes = 2*(kvwire.MaxScanBytes+api.MaxLargeValueBytes+api.MaxKeyBytes) + api.MaxScanItems*256 + kvwire.MaxCursorBytes

// scanPage requests the next page, with at most maxItems items.
func (c *Client) scanPage(ctx context.Context, query url.Values, o ScanOptions, maxItems int) (page api.ScanAnswer, err error) {
	items := cmp.Or(o.PageItems, defaultPageItems)
	if o.Pacer != nil {
		if items, err = o.Pacer.NextPage(ctx); err != nil {
			return page, err
		}
	}
	query.Set(kvwire.QueryLimit, strconv.Itoa(min(items, maxItems)))

	op := &operation{want: wantBody, accept: message.ScanPageType, maxAnswer: maxPageBytes, decode: func(body []byte) (err error) {
		if page, err = message.DecodeScanPage(body); err != nil {
			return err
		}
		if page.Cursor == query.Get(kvwire.QueryCursor) && page.Cursor != "" {
			return errors.New("the scan makes no progress: the node returned the same cursor again")
		}
		return nil
	}}
	op.collections = kvwire.CollectionTypes
	if o.Pieces {
		op.collections = kvwire.CollectionPieces
	}
	if o.Pieces && o.Partition != nil {
		op.near = c.binary.primaryAddress(*o.Partition) // any other node would forward the whole partition
	}
	_, err = c.do(ctx, c.reads, http.MethodGet, kvwire.PathScan+"?"+query.Encode(), nil, op)
	return page, err
}
