//go:build unix

package libraries_test

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/lib/pq"
	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
)

// This file opens four kinds of storage, and has the three functions of those that are not ready-made.

// storages open a storage at a place: a directory, or the address of a server.
var storages = map[string]func(place string) (clusterkit.Storage, error){
	"bbolt": openBolt, "files": openFiles, "Redis": openRedis, "PostgreSQL": openPostgres,
}

// versionBytes is the length of the version at the beginning of a record. Versions sort as text.
const versionBytes = 32

// recordOf returns the version, the mark of a deletion, and the value.
func recordOf(item clusterkit.Item) []byte {
	mark := map[bool]byte{false: '=', true: '-'}[item.Deleted]
	return append(fmt.Appendf(nil, "%016x%016x%c", item.Version.Epoch, item.Version.Counter, mark), item.Value...)
}

func itemOf(key string, record []byte) clusterkit.Item {
	epoch, _ := strconv.ParseUint(string(record[:versionBytes/2]), 16, 64)
	counter, _ := strconv.ParseUint(string(record[versionBytes/2:versionBytes]), 16, 64)
	return clusterkit.Item{Key: key, Value: record[versionBytes+1:], Version: clusterkit.Version{Epoch: epoch, Counter: counter}, Deleted: record[versionBytes] == '-'}
}

// replaces reports whether a record is not older than the held one, which may be nil.
func replaces(record, held []byte) bool {
	return held == nil || bytes.Compare(record[:versionBytes], held[:versionBytes]) >= 0
}

func openBolt(dir string) (clusterkit.Storage, error) {
	store, err := boltstorage.Open(filepath.Join(dir, "items.db"), boltstorage.KeepTombstones)
	if err != nil {
		return clusterkit.Storage{}, err
	}
	return store.Storage(), nil
}

// maxFileKeyBytes is the longest key whose file name has up to 255 bytes.
const maxFileKeyBytes = 127

// fileName returns a key in hexadecimal, which keeps the order and allows keys such as "a/b" and "..".
func fileName(key string) string { return hex.EncodeToString([]byte(key)) }

// openFiles has a directory for each partition, and a file for each item.
func openFiles(dir string) (clusterkit.Storage, error) {
	var storing sync.Mutex
	storeOne := func(path string, record []byte) error {
		next, err := os.CreateTemp(dir, "next")
		if err != nil {
			return err
		}
		_, err = next.Write(record)
		if err := errors.Join(err, next.Sync(), next.Close()); err != nil {
			return err
		}
		storing.Lock()
		defer storing.Unlock()
		if held, _ := os.ReadFile(path); !replaces(record, held) {
			return os.Remove(next.Name())
		}
		return os.Rename(next.Name(), path)
	}
	return clusterkit.Storage{
		Read: func(_ context.Context, partitionID, after string, _ int, yield func(clusterkit.Item) bool) error {
			files, err := os.ReadDir(filepath.Join(dir, partitionID)) // sorted by name
			if errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			lastName := fileName(after)
			for _, file := range files {
				if file.Name() <= lastName {
					continue
				}
				key, err := hex.DecodeString(file.Name())
				if err != nil {
					return err
				}
				record, err := os.ReadFile(filepath.Join(dir, partitionID, file.Name()))
				if err != nil || !yield(itemOf(string(key), record)) {
					return err
				}
			}
			return err
		},
		Store: func(_ context.Context, partitionID string, items []clusterkit.Item) error {
			err := os.MkdirAll(filepath.Join(dir, partitionID), 0o700)
			for _, item := range items {
				err = errors.Join(err, storeOne(filepath.Join(dir, partitionID, fileName(item.Key)), recordOf(item)))
			}
			names, openErr := os.Open(filepath.Join(dir, partitionID))
			return errors.Join(err, openErr, names.Sync(), names.Close())
		},
		Delete: func(_ context.Context, partitionID string) error {
			return os.RemoveAll(filepath.Join(dir, partitionID))
		},
	}, nil
}

// storeInRedis gets the hash and the index of a partition, and pairs of a key and a record.
var storeInRedis = redis.NewScript(`
	for i = 1, #ARGV, 2 do
		local held = redis.call('HGET', KEYS[1], ARGV[i])
		if not held or ARGV[i+1]:sub(1, 32) >= held:sub(1, 32) then
			redis.call('HSET', KEYS[1], ARGV[i], ARGV[i+1])
			redis.call('ZADD', KEYS[2], 0, ARGV[i])
		end
	end
	return 0`)

// openRedis has a hash for each partition, and a sorted set that keeps its keys in order.
func openRedis(address string) (clusterkit.Storage, error) {
	options, err := redis.ParseURL(address)
	if err != nil {
		return clusterkit.Storage{}, err
	}
	client := redis.NewClient(options)
	return clusterkit.Storage{
		Read: func(ctx context.Context, partitionID, after string, limit int, yield func(clusterkit.Item) bool) error {
			index := redis.ZRangeArgs{Key: partitionID + ":keys", ByLex: true, Start: "(" + after, Stop: "+", Count: int64(limit)}
			keys, err := client.ZRangeArgs(ctx, index).Result()
			if err != nil || len(keys) == 0 {
				return err
			}
			records, err := client.HMGet(ctx, partitionID, keys...).Result()
			for i, record := range records {
				text, exists := record.(string)
				if !exists {
					// Delete has run between the two commands.
					return fmt.Errorf("the key %q has disappeared from %s", keys[i], partitionID)
				}
				if !yield(itemOf(keys[i], []byte(text))) {
					break
				}
			}
			return err
		},
		Store: func(ctx context.Context, partitionID string, items []clusterkit.Item) error {
			var pairs []any
			for _, item := range items {
				pairs = append(pairs, item.Key, recordOf(item))
			}
			return storeInRedis.Run(ctx, client, []string{partitionID, partitionID + ":keys"}, pairs...).Err()
		},
		Delete: func(ctx context.Context, partitionID string) error {
			return client.Unlink(ctx, partitionID, partitionID+":keys").Err()
		},
	}, nil
}

func openPostgres(address string) (clusterkit.Storage, error) {
	db, err := sql.Open("postgres", address)
	if err == nil {
		_, err = db.Exec(`CREATE TABLE IF NOT EXISTS items (partition_id text, key text COLLATE "C", record bytea, PRIMARY KEY (partition_id, key))`)
	}
	db.SetMaxOpenConns(16)
	db.SetMaxIdleConns(16)
	return clusterkit.Storage{
		Read: func(ctx context.Context, partitionID, after string, limit int, yield func(clusterkit.Item) bool) error {
			rows, err := db.QueryContext(ctx, `SELECT key, record FROM items WHERE partition_id = $1 AND key > $2 ORDER BY key LIMIT $3`, partitionID, after, limit)
			if err != nil {
				return err
			}
			defer rows.Close()
			for rows.Next() {
				var key string
				var record sql.RawBytes
				if err := rows.Scan(&key, &record); err != nil || !yield(itemOf(key, record)) {
					return err
				}
			}
			return rows.Err()
		},
		Store: func(ctx context.Context, partitionID string, items []clusterkit.Item) error {
			var keys pq.StringArray
			var records pq.ByteaArray
			for _, item := range items {
				keys, records = append(keys, item.Key), append(records, recordOf(item))
			}
			_, err := db.ExecContext(ctx, `
				INSERT INTO items AS old SELECT $1, * FROM unnest($2::text[], $3::bytea[])
				ON CONFLICT (partition_id, key) DO UPDATE SET record = excluded.record
				WHERE substr(excluded.record, 1, 32) >= substr(old.record, 1, 32)`, partitionID, keys, records)
			return err
		},
		Delete: func(ctx context.Context, partitionID string) error {
			_, err := db.ExecContext(ctx, `DELETE FROM items WHERE partition_id = $1`, partitionID)
			return err
		},
	}, err
}
