package bulk

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// DB is a client for the DB of a library application. It reads like a [client.Client] of the store.
type DB struct {
	// Call sends a request to a route of the DB, and retries it until a node has executed it.
	Call func(ctx context.Context, path string, request, response any) error
}

// Check returns an error unless the cluster has a DB that the user may use. It needs no partition.
func (d *DB) Check(ctx context.Context) error {
	empty := protocol.DBScan{Start: "0", End: "0"}
	return d.Call(ctx, protocol.DBScanPath, empty, new(protocol.DBPage))
}

// Get returns the value of a key, or [api.ErrNotFound].
func (d *DB) Get(ctx context.Context, key string) (client.Value, error) {
	var item protocol.DBItem
	if err := d.Call(ctx, protocol.DBReadPath, key, &item); err != nil {
		return client.Value{}, err
	}
	if item.Version == "" {
		return client.Value{}, api.ErrNotFound
	}
	return client.Value{Data: item.Value, Version: item.Version}, nil
}

// Scan returns items in the order of their keys, and is no snapshot. Of the options, it uses only Start,
// End, Limit, KeysOnly, Partition and Pacer. It takes either a Limit or a Pacer.
func (d *DB) Scan(ctx context.Context, prefix string, o client.ScanOptions) iter.Seq2[client.Item, error] {
	return func(yield func(client.Item, error) bool) {
		keys := protocol.DBScan{Prefix: prefix, Start: o.Start, End: o.End, Limit: o.Limit, KeysOnly: o.KeysOnly}
		if o.Partition != nil {
			keys.Partition = fmt.Sprintf("partition-%d", *o.Partition)
		}
		for {
			page, err := d.nextPage(ctx, keys, o.Pacer)
			if err != nil {
				yield(client.Item{}, err)
				return
			}
			for _, item := range page.Items {
				if !yield(client.Item{Key: item.Key, Value: client.Value{Data: item.Value, Version: item.Version}}, nil) {
					return
				}
				keys.After = item.Key
			}
			if !page.More || len(page.Items) == keys.Limit {
				return
			}
			keys.Limit = max(0, keys.Limit-len(page.Items))
		}
	}
}

func (d *DB) nextPage(ctx context.Context, keys protocol.DBScan, pacer client.ScanPacer) (page protocol.DBPage, err error) {
	if pacer != nil {
		if keys.Limit, err = pacer.NextPage(ctx); err != nil {
			return page, err
		}
	}
	err = d.Call(ctx, protocol.DBScanPath, keys, &page)
	return page, err
}

// Count returns the number of keys in a range.
func (d *DB) Count(ctx context.Context, keys client.Range) (count int64, err error) {
	for _, err := range d.Scan(ctx, keys.Prefix, client.ScanOptions{Start: keys.Start, End: keys.End, KeysOnly: true}) {
		if err != nil {
			return 0, err
		}
		count++
	}
	return count, nil
}

// FitsDB reports whether a DB can hold the record. It has no collections, expiry or numbered databases.
func (r Record) FitsDB() bool {
	return r.Part == nil && r.Expires.IsZero() && r.Database == 0
}

var outcomesOfDB = map[protocol.DBOutcome]Outcome{protocol.DBCreated: Created, protocol.DBUnchanged: Unchanged, protocol.DBKept: Kept}

// create writes the records whose keys do not exist. All of them must fit a DB.
func (d *DB) create(ctx context.Context, records []Record) (outcomes []Outcome, err error) {
	items := make([]protocol.DBItem, len(records))
	for i, r := range records {
		items[i] = protocol.DBItem{Key: r.Key, Value: r.Value}
	}
	const itemsPerRequest = 128 // even a slow storage commits these before the timeout
	for some := range slices.Chunk(items, itemsPerRequest) {
		var results []protocol.DBOutcome
		if err := d.Call(ctx, protocol.DBCreatePath, some, &results); err != nil {
			return nil, err
		}
		for _, outcome := range results {
			outcomes = append(outcomes, outcomesOfDB[outcome])
		}
	}
	return outcomes, nil
}
