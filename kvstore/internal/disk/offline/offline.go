// Package offline reads the data directory of a stopped node, and changes nothing.
package offline

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/engine/wal"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Key is a key of a partition, as it is encoded for the log.
type Key struct {
	Partition uint32
	Encoded   string
}

// Read returns the values in some key spaces, as they are after the last entry of the log. The
// storage lacks the recent writes, so Read takes these from the log. Its last entries may not be
// committed, but they will be if the node becomes their primary. dir is the directory of the store.
func Read(dir string, spaces ...byte) (map[Key][]byte, error) {
	values := map[Key][]byte{}
	checkpoints, err := storage.Inspect(filepath.Join(dir, "data"), spaces, func(partition uint32, key, value []byte) {
		values[Key{Partition: partition, Encoded: string(key)}] = value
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
			key := Key{Partition: partition, Encoded: string(e.Key)}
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
