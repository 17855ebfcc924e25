// Package boltstorage is a durable [clusterkit.Storage] in one bbolt file for each node.
//
//	db, err := boltstorage.OpenDB(ck)
//
// [Open] is for another path, and for applications that need the [Store] itself.
//
// It works with the module's root package and with package clusterkit, whose types are the same.
//
// A write returns after its fsync, and concurrent writes share one. Keys and values may have any
// bytes, and any size that the library accepts. Each item has a checksum, so a corrupt one is an
// error and not a wrong value. The file reuses the space of deleted items, but never shrinks.
package boltstorage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit"
)

// Tombstones says what a [Store] does with a deleted key. It has no default, because the right
// choice depends on how the application writes.
type Tombstones int

const (
	// PurgeTombstones removes a key when it is deleted, so it costs no space and slows no read.
	// Use it if all writes go through a [clusterkit.DB]. A tombstone that was stored with
	// KeepTombstones stays until its key is written or deleted again.
	PurgeTombstones Tombstones = iota + 1
	// KeepTombstones keeps a small item for each deleted key. Use it with
	// [clusterkit.ClusterKit.CopyPartitions], and as long as any node calls
	// [clusterkit.ClusterKit.Replicate]. Otherwise a node that was down brings deleted keys back.
	KeepTombstones
)

// Store holds the items of one node. Its methods may be called concurrently.
//
// A write whose context ends is dropped, unless its commit has begun. The call then waits for the
// outcome. So no write commits after its call has returned. After a failed fsync, all calls fail
// until the file is opened again.
type Store struct {
	file       *file
	commits    *committer
	tombstones Tombstones
}

// Open opens the file at path. If it does not exist, Open creates it and its directories. Keep the
// file in the node's Options.DataDir, because the two belong together.
//
// Open returns an error, and changes nothing, if the file is empty, truncated, not from this
// package, or from a later release. It waits up to a second for a file that is open elsewhere.
// After a crash, it reads the whole file if much of it is free space.
func Open(path string, tombstones Tombstones) (*Store, error) {
	if path == "" {
		return nil, errors.New(`boltstorage: path is empty: name a file, such as filepath.Join(dataDir, "items.db")`)
	}
	if tombstones != PurgeTombstones && tombstones != KeepTombstones {
		return nil, fmt.Errorf("boltstorage: tombstones is %d: use PurgeTombstones with NewDB, or KeepTombstones with CopyPartitions", tombstones)
	}
	f, err := openFile(path)
	if err != nil {
		return nil, fileError(path, err)
	}
	return &Store{file: f, commits: newCommitter(f.update), tombstones: tombstones}, nil
}

// Storage returns the functions for [clusterkit.NewDB] or [clusterkit.ClusterKit.CopyPartitions].
func (s *Store) Storage() clusterkit.Storage {
	return clusterkit.Storage{Read: s.read, Store: s.store, Delete: s.delete, Seal: s.SwapSeal, Size: s.size}
}

// StoreAll stores the items of several partitions in one transaction. Pass it to
// [clusterkit.DB.GroupCommit].
func (s *Store) StoreAll(ctx context.Context, byPartition map[string][]clusterkit.Item) error {
	size := 0
	for _, items := range byPartition {
		for _, item := range items {
			size += len(item.Key) + len(item.Value)
		}
	}
	return s.commits.commit(ctx, size, func(tx *bbolt.Tx) error {
		for _, partitionID := range slices.Sorted(maps.Keys(byPartition)) {
			if err := storeItems(tx, partitionID, byPartition[partitionID], s.tombstones); err != nil {
				return fmt.Errorf("%s: %w", partitionID, err)
			}
		}
		return nil
	})
}

// Close waits for the transactions in flight, and closes the file. Call it after the node has
// stopped. Later reads and writes return an error that matches [io/fs.ErrClosed]. A second Close
// does nothing.
func (s *Store) Close() error { return s.file.close() }

// size returns the bytes of the file without its free pages.
func (s *Store) size(context.Context) (bytes int64, err error) {
	err = s.file.view(func(tx *bbolt.Tx) error {
		bytes = tx.Size() - int64(tx.DB().Stats().FreeAlloc)
		return nil
	})
	return bytes, err
}

func (s *Store) read(ctx context.Context, partitionID, after string, _ int, yield func(clusterkit.Item) bool) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return s.file.view(func(tx *bbolt.Tx) error {
		err := readItems(tx, partitionID, after, func(item clusterkit.Item) bool {
			defer markCallerPanic()
			return yield(item)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", partitionID, err)
		}
		return nil
	})
}

func (s *Store) store(ctx context.Context, partitionID string, items []clusterkit.Item) error {
	return s.StoreAll(ctx, map[string][]clusterkit.Item{partitionID: items})
}

// delete empties a partition in small transactions, so that other partitions can write in between.
// A starting node deletes every partition that it does not hold, so a missing one costs no commit.
func (s *Store) delete(ctx context.Context, partitionID string) error {
	for {
		var exists bool
		err := s.file.view(func(tx *bbolt.Tx) error {
			exists = tx.Bucket(bucketName(partitionID)) != nil
			return nil
		})
		if err != nil || !exists {
			return err
		}
		err = s.commits.commit(ctx, 0, func(tx *bbolt.Tx) error { return shrinkPartition(tx, partitionID) })
		if err != nil {
			return err
		}
	}
}
