package db

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// A page for kvctl ends after this time or at this size.
const (
	adminPageTime  = time.Second
	adminPageBytes = 4 << 20
)

// AdminRead serves [protocol.DBReadPath].
func (db *DB) AdminRead(ctx context.Context, key string) (protocol.DBItem, error) {
	item, err := db.Read(ctx, key)
	if err != nil || item.Deleted {
		return protocol.DBItem{}, err
	}
	return adminItem(item), nil
}

func adminItem(item appdata.Item) protocol.DBItem {
	return protocol.DBItem{Key: item.Key, Value: item.Value, Version: fmt.Sprintf("%d.%d", item.Version.Epoch, item.Version.Counter)}
}

// AdminScan serves [protocol.DBScanPath].
func (db *DB) AdminScan(ctx context.Context, req protocol.DBScan) (page protocol.DBPage, err error) {
	keys := Range{Prefix: req.Prefix, Start: req.Start, End: req.End, After: req.After, Partition: req.Partition, Limit: req.Limit}
	began := time.Now()
	size := 0
	err = db.Scan(ctx, keys, func(item appdata.Item) bool {
		if req.KeysOnly {
			item.Value = nil
		}
		page.Items = append(page.Items, adminItem(item))
		size += item.Footprint()
		page.More = len(page.Items) == req.Limit || size >= adminPageBytes || time.Since(began) >= adminPageTime
		return !page.More
	})
	return page, err
}

// AdminCreate serves [protocol.DBCreatePath]. It writes the items whose keys do not exist, and never replaces
// a concurrent write. It first assumes that all keys are new. Where that fails, each key gets a compare-and-set.
func (db *DB) AdminCreate(ctx context.Context, received []protocol.DBItem) ([]protocol.DBOutcome, error) {
	items := make([]appdata.Item, len(received))
	for i, item := range received {
		items[i] = appdata.Item{Key: item.Key, Value: item.Value}
	}
	byPartition, err := db.splitByPartition(ctx, items)
	if err != nil {
		return nil, err
	}
	var created sync.Map
	_ = inParallel(slices.Collect(maps.Keys(byPartition)), func(partition int) error {
		batch := byPartition[partition][:fitInBatch(byPartition[partition])]
		if db.sendWrite(ctx, request{Op: opCreate, Partition: partition, Wait: retryTime, Items: batch}, db.sendOnce) == nil {
			for _, item := range batch {
				created.Store(item.Key, true)
			}
		}
		return nil
	})

	outcomes := make([]protocol.DBOutcome, len(items)) // all DBCreated
	var writes errgroup.Group
	writes.SetLimit(maxParallel)
	for i, item := range items {
		if _, done := created.Load(item.Key); !done {
			writes.Go(func() (err error) {
				outcomes[i], err = db.createItem(ctx, item)
				return err
			})
		}
	}
	return outcomes, writes.Wait()
}

var errExists = errors.New("the key exists")

func (db *DB) createItem(ctx context.Context, item appdata.Item) (protocol.DBOutcome, error) {
	existing := protocol.DBKept
	err := db.Update(ctx, item.Key, func(held appdata.Item) (appdata.Item, error) {
		if held.Deleted {
			return item, nil
		}
		if bytes.Equal(held.Value, item.Value) {
			existing = protocol.DBUnchanged
		}
		return held, errExists
	})
	if errors.Is(err, errExists) {
		return existing, nil
	}
	return protocol.DBCreated, err
}
