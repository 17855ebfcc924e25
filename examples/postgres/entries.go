package main

import (
	"context"

	"github.com/lib/pq"

	"github.com/skshohagmiah/clusterkit"
)

// entry is one row of a partition.
type entry struct {
	Key     string
	Value   []byte
	Deleted bool
	Version clusterkit.Version
}

// merge keeps the higher version of each key, so writes and copies may arrive in any order.
func (db *database) merge(ctx context.Context, partitionID string, entries []entry) error {
	var keys, values pq.ByteaArray
	var deleted pq.BoolArray
	var epochs, counters pq.Int64Array
	for _, e := range entries {
		keys = append(keys, []byte(e.Key))
		values = append(values, append([]byte{}, e.Value...)) // nil would be NULL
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

// find returns the entries that exist for the keys.
func (db *database) find(ctx context.Context, partitionID string, keys ...string) ([]entry, error) {
	var wanted pq.ByteaArray
	for _, key := range keys {
		wanted = append(wanted, []byte(key))
	}
	return db.query(ctx, `WHERE partition_id = $1 AND key = ANY($2)`, partitionID, wanted)
}

// after returns the next batch of entries, in the order of their keys.
func (db *database) after(ctx context.Context, partitionID, key string) ([]entry, error) {
	return db.query(ctx, `WHERE partition_id = $1 AND key > $2 ORDER BY key LIMIT $3`, partitionID, []byte(key), batchSize)
}

func (db *database) query(ctx context.Context, condition string, args ...any) ([]entry, error) {
	rows, err := db.pool.QueryContext(ctx, `SELECT key, value, deleted, epoch, counter FROM entries `+condition, args...)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }() // Err has the result
	var entries []entry
	for rows.Next() {
		var e entry
		if err := rows.Scan(&e.Key, &e.Value, &e.Deleted, &e.Version.Epoch, &e.Version.Counter); err != nil {
			return nil, err
		}
		entries = append(entries, e)
	}
	return entries, rows.Err()
}

// drop is the release hook. It deletes a partition in batches, so no transaction grows large.
func (db *database) drop(ctx context.Context, partitionID string) error {
	for {
		result, err := db.pool.ExecContext(ctx, `
			DELETE FROM entries WHERE partition_id = $1
			AND key IN (SELECT key FROM entries WHERE partition_id = $1 LIMIT $2)`, partitionID, batchSize)
		if err != nil {
			return err
		}
		if deleted, err := result.RowsAffected(); err != nil || deleted == 0 {
			return err
		}
	}
}
