package storage

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/wal"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// This file reads the data directory of a stopped node, and changes nothing.

// StoppedKey is a key of a partition, as it is encoded for the log.
type StoppedKey struct {
	Partition uint32
	Encoded   string
}

// ReadStopped returns the values in some key spaces, as they are after the last entry of the log. The
// storage lacks the recent writes, so Read takes these from the log. Its last entries may not be
// committed, but they will be if the node becomes their primary. dir is the directory of the store.
func ReadStopped(dir string, spaces ...byte) (map[StoppedKey][]byte, error) {
	values := map[StoppedKey][]byte{}
	checkpoints, err := Inspect(filepath.Join(dir, "data"), spaces, func(partition uint32, key, value []byte) {
		values[StoppedKey{Partition: partition, Encoded: string(key)}] = value
	})
	if err != nil {
		return nil, err
	}
	stored := map[uint32]uint64{}
	for partition, c := range checkpoints {
		stored[partition] = c.LSN
	}
	err = wal.Replay(filepath.Join(dir, "log"), stored, func(partition uint32, entry wal.Entry) error {
		decoded, err := effect.Decode(entry.Data)
		if err != nil {
			return fmt.Errorf("the log of partition-%d: %w", partition, err)
		}
		for _, e := range decoded.Effects {
			if !slices.Contains(spaces, e.Key[0]) {
				continue
			}
			key := StoppedKey{Partition: partition, Encoded: string(e.Key)}
			if e.Kind == effect.Delete {
				delete(values, key)
			} else {
				values[key] = bytes.Clone(e.Value)
			}
		}
		return nil
	})
	return values, err
}
