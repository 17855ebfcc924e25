package main

import (
	"context"

	"github.com/lib/pq"

	"github.com/skshohagmiah/clusterkit"
)

// deleteAtOnce keeps the transactions small that delete a partition.
const deleteAtOnce = 1000

// storage returns the three functions that the library needs, and the seal.
func (db *database) storage() clusterkit.Storage {
	return clusterkit.Storage{Read: db.read, Store: db.store, Delete: db.drop, Seal: db.swapSeal}
}

// swapSeal lets the library recognize an older backup of the database.
func (db *database) swapSeal(ctx context.Context, next string) (previous string, err error) {
	err = db.pool.QueryRowContext(ctx, `UPDATE owner SET seal = $1 FROM owner AS before RETURNING before.seal`, next).Scan(&previous)
	return previous, err
}

// read yields the entries that follow a key. The keys are of the type bytea, which sorts by bytes.
func (db *database) read(ctx context.Context, partitionID, after string, limit int, yield func(clusterkit.Item) bool) error {
	rows, err := db.pool.QueryContext(ctx, `
		SELECT key, value, deleted, epoch, counter FROM entries
		WHERE partition_id = $1 AND key > $2 ORDER BY key LIMIT $3`, partitionID, []byte(after), limit)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }() // Err has the result
	for rows.Next() {
		var e clusterkit.Item
		if err := rows.Scan(&e.Key, &e.Value, &e.Deleted, &e.Version.Epoch, &e.Version.Counter); err != nil {
			return err
		}
		if !yield(e) {
			break
		}
	}
	return rows.Err()
}

// store keeps the higher version of each key, so writes and copies may arrive in any order.
func (db *database) store(ctx context.Context, partitionID string, entries []clusterkit.Item) error {
	var keys, values pq.ByteaArray
	var deleted pq.BoolArray
	var epochs, counters pq.Int64Array
	for _, e := range entries {
		keys = append(keys, []byte(e.Key))
		values = append(values, e.Value)
		deleted = append(deleted, e.Deleted)
		epochs = append(epochs, int64(e.Version.Epoch))
		counters = append(counters, int64(e.Version.Counter))
	}
	_, err := db.pool.ExecContext(ctx, `
		INSERT INTO entries AS old
		SELECT $1, * FROM unnest($2::bytea[], $3::bytea[], $4::boolean[], $5::bigint[], $6::bigint[])
		ON CONFLICT (partition_id, key) DO UPDATE
		SET value = excluded.value, deleted = excluded.deleted, epoch = excluded.epoch, counter = excluded.counter
		WHERE (excluded.epoch, excluded.counter) >= (old.epoch, old.counter)`,
		partitionID, keys, values, deleted, epochs, counters)
	return err
}

// drop deletes a partition.
func (db *database) drop(ctx context.Context, partitionID string) error {
	for {
		result, err := db.pool.ExecContext(ctx, `
			DELETE FROM entries WHERE partition_id = $1
			AND key IN (SELECT key FROM entries WHERE partition_id = $1 LIMIT $2)`, partitionID, deleteAtOnce)
		if err != nil {
			return err
		}
		if deleted, err := result.RowsAffected(); err != nil || deleted == 0 {
			return err
		}
	}
}
