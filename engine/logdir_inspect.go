package engine

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/wal"
)

// LogEnd is how far the log of a stopped node reaches in one partition.
type LogEnd struct {
	// Last is the position of the last entry, or zero if there never was one.
	Last partition.Position
	// Promise is the highest epoch that the replica has taken part in.
	Promise uint64
}

// OpenStoppedLog opens the log of a stopped node, and changes nothing. It refuses a log that
// has lost its end, because the other copies may be gone.
func OpenStoppedLog(dir string) (*wal.Reader, error) {
	o := logOptions(dir)
	o.MustExist = true
	o.LastCopy = true
	return wal.OpenReader(o)
}

// LogEnds returns how far the log that [OpenStoppedLog] finds reaches in each partition.
func LogEnds(dir string) (map[uint32]LogEnd, error) {
	found, err := OpenStoppedLog(dir)
	if err != nil {
		return nil, err
	}
	if err := found.Close(); err != nil {
		return nil, err
	}
	ends := make(map[uint32]LogEnd)
	for id, p := range found.Partitions {
		state, err := partition.DecodeState(p.State)
		if err != nil && len(p.State) > 0 {
			return nil, fmt.Errorf("partition-%d: %w", id, err)
		}
		ends[id] = LogEnd{Last: p.Last, Promise: state.Promise}
	}
	return ends, nil
}
