package boltstorage

import (
	"bytes"
	"errors"
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit"
)

// A transaction of a partition's deletion ends at either of these limits.
const (
	shrinkEntries = 5000
	shrinkBytes   = 16 << 20
)

// appendFill is how full the pages become if items are added at the end of a partition, as in a
// migration. By default, bbolt would leave half of each page empty.
const appendFill = 0.9

// bucketName returns the name of the bucket that has the tree of a partition. The prefix keeps it
// apart from formatBucket.
func bucketName(partitionID string) []byte { return []byte("items/" + partitionID) }

// readItems yields the items whose keys are above after. Their values are valid until tx ends.
func readItems(tx *bbolt.Tx, partitionID, after string, yield func(clusterkit.Item) bool) error {
	bucket := tx.Bucket(bucketName(partitionID))
	if bucket == nil {
		return nil
	}
	for key, record := range (tree{bucket}).above(after) {
		item, err := decodeRecord(key, record)
		if err != nil {
			return err
		}
		if !yield(item) {
			break
		}
	}
	return nil
}

// storeItems stores each item, unless its key already has a higher version.
func storeItems(tx *bbolt.Tx, partitionID string, items []clusterkit.Item, tombstones Tombstones) error {
	bucket, err := tx.CreateBucketIfNotExists(bucketName(partitionID))
	if err != nil {
		return err
	}
	if len(items) > 0 && (tree{bucket}).endsBefore(items[0].Key) {
		bucket.FillPercent = appendFill
	}
	for _, item := range items {
		if err := storeItem(tree{bucket}, item, tombstones); err != nil {
			return err
		}
	}
	return nil
}

func storeItem(partition tree, item clusterkit.Item, tombstones Tombstones) error {
	// Either of these items would make its partition unreadable for the library.
	if item.Key == "" {
		return errors.New("Item.Key is empty: use a key of at least one byte")
	}
	if item.Version == (clusterkit.Version{}) {
		return fmt.Errorf("Item.Version of the key %.100q is zero: use the version of its write, or Version{Counter: 1} for data that never had one", item.Key)
	}

	if record := partition.get(item.Key); record != nil {
		// A corrupt record has no version that could win. If it stayed, its replica could never catch up.
		held, err := decodeRecord(item.Key, record)
		if err == nil && held.Version.After(item.Version) {
			return nil
		}
	}
	if item.Deleted && tombstones == PurgeTombstones {
		return partition.remove(item.Key)
	}
	return partition.put(item.Key, encodeRecord(item))
}

// shrinkPartition deletes the first items of a partition, and its bucket if no item remains. It
// decodes no record, so it also deletes corrupt ones.
func shrinkPartition(tx *bbolt.Tx, partitionID string) error {
	bucket := tx.Bucket(bucketName(partitionID))
	if bucket == nil {
		return nil
	}
	// A cursor skips entries if its bucket changes, so the names are collected first.
	var names [][]byte
	size := 0
	cursor := bucket.Cursor()
	name, value := cursor.First()
	for name != nil && len(names) < shrinkEntries && size < shrinkBytes {
		names = append(names, bytes.Clone(name))
		size += len(name) + len(value)
		name, value = cursor.Next()
	}
	if name == nil {
		return tx.DeleteBucket(bucketName(partitionID))
	}
	for _, name := range names {
		if err := (tree{bucket}).removeEntry(name); err != nil {
			return err
		}
	}
	return nil
}
