package boltstorage

import (
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit"
)

// A record is an item without its key. These are the offsets of its fields. Numbers are big-endian.
// The checksum covers the key and the rest of the record, because bbolt has none for its data.
const (
	checksumAt = 0
	epochAt    = 8
	counterAt  = 16
	deletedAt  = 24
	valueAt    = 25
)

func encodeRecord(item clusterkit.Item) []byte {
	record := make([]byte, valueAt+len(item.Value))
	binary.BigEndian.PutUint64(record[epochAt:], item.Version.Epoch)
	binary.BigEndian.PutUint64(record[counterAt:], item.Version.Counter)
	if item.Deleted {
		record[deletedAt] = 1
	}
	copy(record[valueAt:], item.Value)
	binary.BigEndian.PutUint64(record[checksumAt:], checksum(item.Key, record))
	return record
}

// decodeRecord returns an item whose value shares the memory of the record.
func decodeRecord(key string, record []byte) (clusterkit.Item, error) {
	if len(record) < valueAt || binary.BigEndian.Uint64(record[checksumAt:]) != checksum(key, record) {
		return clusterkit.Item{}, fmt.Errorf(`the item with the key %.100q is corrupt: run "kvctl partition verify". If the error stays, move the file away while the node is stopped, so that NewDB copies the data from the other replicas`, key)
	}
	version := clusterkit.Version{
		Epoch:   binary.BigEndian.Uint64(record[epochAt:]),
		Counter: binary.BigEndian.Uint64(record[counterAt:]),
	}
	return clusterkit.Item{Key: key, Value: record[valueAt:], Version: version, Deleted: record[deletedAt] == 1}, nil
}

func checksum(key string, record []byte) uint64 {
	var digest xxhash.Digest
	digest.ResetWithSeed(xxhash.Sum64String(key))
	_, _ = digest.Write(record[epochAt:]) // it never fails
	return digest.Sum64()
}
