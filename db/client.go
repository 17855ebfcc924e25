package db

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

const (
	// maxItemBytes limits the key and the value of a written item together.
	maxItemBytes = 32 << 20
	// maxParallel limits the partitions to which one call of Write writes at a time.
	maxParallel = 16
	// itemOverhead is about the memory that an item needs beside its key and its value.
	itemOverhead = 256
)

// Write is clusterkit.DB.Write.
func (db *DB) Write(ctx context.Context, items []appdata.Item) error {
	for _, item := range items {
		if err := checkItem(item); err != nil {
			return err
		}
	}
	byPartition := map[int][]appdata.Item{}
	for _, item := range items {
		partition, err := db.partitionOf(ctx, item.Key)
		if err != nil {
			return err
		}
		byPartition[partition] = append(byPartition[partition], item)
	}

	var result outcome
	var writers sync.WaitGroup
	partitions := make(chan int, len(byPartition))
	for partition := range byPartition {
		partitions <- partition
	}
	close(partitions)
	work := func() {
		for partition := range partitions {
			db.writePartition(ctx, partition, byPartition[partition], &result)
		}
	}
	for range min(len(byPartition), maxParallel) - 1 {
		writers.Go(work)
	}
	work()
	writers.Wait()
	return result.err()
}

// writePartition writes items in their order, one batch at a time, until any part of the write fails.
func (db *DB) writePartition(ctx context.Context, partition int, items []appdata.Item, result *outcome) {
	for len(items) > 0 && result.err() == nil {
		count := fitInBatch(items)
		result.add(db.sendWrite(ctx, request{Op: opWrite, Partition: partition, Items: items[:count]}))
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

// sendWrite sends a request with items. It copies their values, because the caller may reuse them
// after a cancellation, and the storage may keep them.
func (db *DB) sendWrite(ctx context.Context, req request) error {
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
	_, err := db.send(ctx, req)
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

// Update is clusterkit.DB.Update. It is a read and a compare-and-set, which it retries after a conflict.
func (db *DB) Update(ctx context.Context, key string, change func(appdata.Item) (appdata.Item, error)) error {
	partition, err := db.partitionOf(ctx, key)
	if err != nil {
		return err
	}
	retrying, cancel := context.WithTimeout(ctx, retryTime)
	defer cancel()
	owner := newOwner()
	if err := db.updates.acquire(retrying, key, owner); err != nil {
		return unavailableError{err}
	}
	defer db.updates.release(key, owner)

	req := request{Partition: partition, Key: key, Owner: owner}
	err = db.tryUpdate(ctx, req, change)
	for errors.Is(err, errConflict) && retrying.Err() == nil {
		err = db.tryUpdate(ctx, req, change)
	}
	if err != nil {
		db.host.Calls.Go(func() { db.abandon(req) })
	}
	return err
}

func (db *DB) tryUpdate(ctx context.Context, req request, change func(appdata.Item) (appdata.Item, error)) error {
	req.Op = opRead
	read, err := db.send(ctx, req)
	if err != nil {
		return err
	}
	item, err := change(read.Item)
	item.Key = req.Key
	if err := cmp.Or(err, checkItem(item)); err != nil {
		return err
	}
	req.Op = opCompareAndSet
	req.Expected = read.Item.Version
	req.Items = []appdata.Item{item}
	return db.sendWrite(ctx, req)
}

// abandon ends the reservation of an update that has failed.
func (db *DB) abandon(req request) {
	ctx, cancel := context.WithTimeout(db.host.Context, reservationTime)
	defer cancel()
	req.Op = opAbandon
	_, _ = db.sendOnce(ctx, req) // otherwise the reservation expires
}

// partitionOf returns the index of a key's partition. It waits for the first map of the node.
func (db *DB) partitionOf(ctx context.Context, key string) (partition int, err error) {
	if err := checkItem(appdata.Item{Key: key}); err != nil {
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
