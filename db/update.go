package db

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// changeFunc is the function of an update.
type changeFunc func(appdata.Item) (appdata.Item, error)

// apply calls the function, and returns the item to write.
func (change changeFunc) apply(ctx context.Context, old appdata.Item) (appdata.Item, error) {
	item, err := change(old)
	item.Key = old.Key
	if err := cmp.Or(err, checkItem(item)); err != nil {
		return appdata.Item{}, err
	}
	if err := ctx.Err(); err != nil {
		return appdata.Item{}, unavailableError{err}
	}
	return item, nil
}

// Update is clusterkit.DB.Update. It is a read and a compare-and-set, which it retries after a conflict.
// While it waits for earlier updates of the key, it may join their group instead.
func (db *DB) Update(ctx context.Context, key string, change func(appdata.Item) (appdata.Item, error)) error {
	partition, err := db.partitionOf(ctx, key)
	if err != nil {
		return err
	}
	retrying, cancel := context.WithTimeout(ctx, retryTime)
	defer cancel()
	owner := newOwner()
	defer db.updates.release(key, owner)

	reserved := db.updates.enqueue(key, owner)
	select {
	case turn := <-reserved.turns:
		db.updates.release(key, owner)
		if err := turn.take(ctx, change); !errors.Is(err, errNotCombined) {
			return err
		}
		// It joins no second group, in which a slow function would miss its turn again.
		reserved = db.updates.enqueue(key, owner)
	case <-reserved.granted:
	case <-retrying.Done():
	}
	if err := reserved.await(retrying); err != nil {
		return unavailableError{err}
	}

	req := request{Partition: partition, Key: key, Owner: owner}
	err = db.tryUpdate(ctx, req, change, reserved.turns)
	for errors.Is(err, errConflict) && retrying.Err() == nil {
		err = db.tryUpdate(ctx, req, change, reserved.turns)
	}
	if err != nil {
		db.host.Calls.Go(func() { db.abandon(req) })
	}
	return err
}

// tryUpdate reads the key, and writes the result of change together with those of the updates that take a turn.
func (db *DB) tryUpdate(ctx context.Context, req request, change changeFunc, turns chan<- turn) error {
	req.Op = opRead
	read, err := db.send(ctx, req)
	if err != nil {
		return err
	}
	deadline := time.Now().Add(groupTime)
	item, err := change.apply(ctx, read.Item)
	if err != nil {
		return err
	}
	req.Op = opCompareAndSet
	req.Expected = read.Item.Version
	if read.Reserved.IsAssigned() && db.updates.hasWaiters(req.Key) {
		group := newUpdateGroup()
		if last, hasMembers := group.collect(turns, item, read.Reserved, deadline); hasMembers {
			group.commit(db, req, last)
			if err := group.await(ctx); !errors.Is(err, errNotCombined) {
				return err
			}
		}
	}
	req.Items = []appdata.Item{item}
	return db.sendWrite(ctx, req, db.send)
}

// abandon ends the reservation of an update that has failed.
func (db *DB) abandon(req request) {
	ctx, cancel := context.WithTimeout(db.host.Context, reservationTime)
	defer cancel()
	req.Op = opAbandon
	_, _ = db.sendOnce(ctx, req) // otherwise the reservation expires
}
