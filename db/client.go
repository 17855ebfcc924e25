package db

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

const (
	// maxItemBytes limits the key and the value of a written item together.
	maxItemBytes = 32 << 20
	// maxParallel limits the partitions or keys on which one call works at a time.
	maxParallel = 16
	// itemOverhead is about the memory that an item needs beside its key and its value.
	itemOverhead = 256
)

// Write is clusterkit.DB.Write.
func (db *DB) Write(ctx context.Context, items []appdata.Item) error {
	byPartition, err := db.splitByPartition(ctx, items)
	if err != nil {
		return err
	}
	var result outcome
	_ = inParallel(slices.Collect(maps.Keys(byPartition)), func(partition int) error { // result has all errors
		db.writePartition(ctx, partition, byPartition[partition], &result)
		return nil
	})
	return result.err()
}

// splitByPartition checks the items of a write, and groups them by the index of their partition.
func (db *DB) splitByPartition(ctx context.Context, items []appdata.Item) (map[int][]appdata.Item, error) {
	for _, item := range items {
		if err := checkItem(item); err != nil {
			return nil, err
		}
	}
	byPartition := map[int][]appdata.Item{}
	for _, item := range items {
		partition, err := db.partitionOf(ctx, item.Key)
		if err != nil {
			return nil, err
		}
		byPartition[partition] = append(byPartition[partition], item)
	}
	return byPartition, nil
}

// inParallel calls f for all inputs, with up to [maxParallel] goroutines. A goroutine stops at its first
// error, and inParallel returns one of those.
func inParallel[T any](inputs []T, f func(T) error) error {
	var taken atomic.Int64
	work := func() error {
		for {
			i := int(taken.Add(1)) - 1
			if i >= len(inputs) {
				return nil
			}
			if err := f(inputs[i]); err != nil {
				return err
			}
		}
	}
	var workers errgroup.Group
	for range min(len(inputs), maxParallel) - 1 {
		workers.Go(work)
	}
	err := work()
	return cmp.Or(workers.Wait(), err)
}

// writePartition writes items in their order, one batch at a time, until any part of the write fails.
func (db *DB) writePartition(ctx context.Context, partition int, items []appdata.Item, result *outcome) {
	for len(items) > 0 && result.err() == nil {
		count := fitInBatch(items)
		result.add(db.sendWrite(ctx, request{Op: opWrite, Partition: partition, Items: items[:count]}, db.send))
		items = items[count:]
	}
}

// outcome combines the results of the parts of a write.
type outcome struct {
	mu    sync.Mutex
	first error
	// mayBeWritten is set unless every part so far was certainly not executed.
	mayBeWritten bool
}

func (o *outcome) add(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.first = cmp.Or(o.first, err)
	if err == nil || errors.Is(err, fault.ErrUnknown) {
		o.mayBeWritten = true
	}
}

func (o *outcome) err() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if failed, ok := errors.AsType[unavailableError](o.first); ok && o.mayBeWritten {
		return fault.UnknownWrite{Cause: fmt.Errorf("only some of its items may be written: %w", failed.cause)}
	}
	return o.first
}

// sendWrite passes a request with items to send. It copies their values, because the caller may reuse
// them after a cancellation, and the storage may keep them.
func (db *DB) sendWrite(ctx context.Context, req request, send func(context.Context, request) (response, error)) error {
	cost := int64(appdata.SizeOf(req.Items) + itemOverhead*len(req.Items))
	waiting, cancel := context.WithTimeout(ctx, retryTime)
	defer cancel()
	if err := db.outgoing.Acquire(waiting, cost); err != nil {
		return unavailableError{fmt.Errorf("wait for space in the write queue: %w", err)}
	}
	defer db.outgoing.Release(cost)

	for i := range req.Items {
		req.Items[i].Value = bytes.Clone(req.Items[i].Value)
	}
	_, err := send(ctx, req)
	return err
}

// Read is clusterkit.DB.Read. It returns a tombstone for a key without a value.
func (db *DB) Read(ctx context.Context, key string) (appdata.Item, error) {
	partition, err := db.partitionOf(ctx, key)
	if err != nil {
		return appdata.Item{}, err
	}
	if item, ok := db.readLocal(ctx, partition, key); ok {
		return item, nil
	}
	resp, err := db.send(ctx, request{Op: opRead, Partition: partition, Key: key})
	return resp.Item, err
}

// partitionOf returns the index of a key's partition. It waits for the first map of the node.
func (db *DB) partitionOf(ctx context.Context, key string) (partition int, err error) {
	if err := checkKey(key); err != nil {
		return 0, err
	}
	m, err := db.awaitMap(ctx)
	if err != nil {
		return 0, err
	}
	return topology.PartitionOf(m.Config.Hash, key, len(m.Partitions)), nil
}

// awaitMap returns the newest map. It waits for the first one of the node.
func (db *DB) awaitMap(ctx context.Context) (m *topology.Map, err error) {
	err = db.retry(ctx, func(time.Duration) error {
		m = db.host.Map()
		if m == nil {
			return fault.ErrNotReady
		}
		return nil
	})
	return m, err
}

func checkKey(key string) error {
	switch {
	case key == "":
		return fmt.Errorf("%w: the key is empty: use a key of at least one byte", fault.ErrBadRequest)
	case len(key) > maxItemBytes:
		return fmt.Errorf("%w: the key %.100q has %d bytes, and the limit is %d: use a shorter key", fault.ErrBadRequest, key, len(key), maxItemBytes)
	default:
		return nil
	}
}

func checkItem(item appdata.Item) error {
	switch {
	case item.Key == "":
		return fmt.Errorf("%w: Item.Key is empty: use a key of at least one byte", fault.ErrBadRequest)
	case item.Size() > maxItemBytes:
		return fmt.Errorf("%w: Item.Key %.100q and its Value have %d bytes, and the limit is %d: split it into several items", fault.ErrBadRequest, item.Key, item.Size(), maxItemBytes)
	default:
		return nil
	}
}
