package db

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// manyRead collects the items of concurrent reads.
type manyRead struct {
	db *DB

	mu sync.Mutex
	// unread has the partition of each key that is not in items yet.
	unread map[string]int
	items  []appdata.Item
	size   int
}

// ReadMany is clusterkit.DB.ReadMany. It returns one item for each key, in no order, as [DB.Read] would.
func (db *DB) ReadMany(ctx context.Context, keys []string) ([]appdata.Item, error) {
	r := manyRead{db: db, unread: make(map[string]int, len(keys))}
	for _, key := range keys {
		partition, err := db.partitionOf(ctx, key)
		if err != nil {
			return nil, err
		}
		r.unread[key] = partition
	}
	r.readLocally(ctx)
	for len(r.unread) > 0 {
		if err := db.retry(ctx, func(left time.Duration) error { return r.askPrimaries(ctx, left) }); err != nil {
			return nil, err
		}
	}
	return r.items, nil
}

func (r *manyRead) add(items ...appdata.Item) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, item := range items {
		delete(r.unread, item.Key)
	}
	r.items = append(r.items, items...)
	r.size += appdata.SizeOf(items)
}

func (r *manyRead) fillsBatch() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.size >= appdata.BatchBytes
}

// readLocally reads the keys that the followers on this node can serve.
func (r *manyRead) readLocally(ctx context.Context) {
	partitions := maps.Clone(r.unread)
	_ = inParallel(slices.Collect(maps.Keys(partitions)), func(key string) error { // the primaries get the other keys
		if item, ok := r.db.readLocal(ctx, partitions[key], key); ok {
			r.add(item)
		}
		return ctx.Err()
	})
}

// askPrimaries sends one request to each node that leads an unread key. The responses may leave keys
// out, if there are many or their values are large.
func (r *manyRead) askPrimaries(ctx context.Context, left time.Duration) error {
	byNode := map[string][]request{}
	for key, partition := range r.unread {
		primary := r.db.host.Partition(partition).Primary
		byNode[primary] = append(byNode[primary], request{Op: opRead, Partition: partition, Key: key, Wait: left * 9 / 10})
	}
	return inParallel(slices.Collect(maps.Values(byNode)), func(reads []request) error {
		if r.db.host.Map().Protocol < protocol.LocalReads {
			return r.askKeyByKey(ctx, reads)
		}
		resp, err := r.db.sendOnce(ctx, combineReads(reads))
		r.add(resp.Items...)
		return err
	})
}

// combineReads returns a request for as many of the reads of one node as fit into a batch.
func combineReads(reads []request) request {
	req := request{Op: opReadMany, Partition: reads[0].Partition, Wait: reads[0].Wait}
	size := 0
	for _, read := range reads {
		if len(req.Keys) == appdata.MaxItems || size >= appdata.BatchBytes {
			break
		}
		req.Keys = append(req.Keys, read.Key)
		size += len(read.Key)
	}
	return req
}

// serveReadMany reads keys of the partitions that this node leads, until their items fill a batch.
func (db *DB) serveReadMany(ctx context.Context, req request) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, req.Wait)
	defer cancel()
	var batch manyRead
	err := inParallel(req.Keys, func(key string) error {
		if batch.fillsBatch() {
			return nil
		}
		partition, err := db.partitionOf(ctx, key)
		if err != nil {
			return err
		}
		resp, err := db.serve(ctx, request{Op: opRead, Partition: partition, Key: key, Wait: req.Wait})
		if err == nil {
			batch.add(resp.Item)
		}
		return err
	})
	return response{Items: batch.items}, err
}
