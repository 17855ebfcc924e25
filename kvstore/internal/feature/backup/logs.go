package backup

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file reads the logs of the partitions that this node leads.

const (
	// maxReadBytes is the size at which a primary stops reading batches of log entries for its answer. The
	// last batch adds up to a megabyte, or one larger entry.
	maxReadBytes = 1 << 20
	// changeOverhead is about the size of a change in an answer, beyond key and value.
	changeOverhead = 128
)

// reading is the answer of one primary. Nodes exchange it in binary, or in the format of package gob.
type reading struct {
	Logs []api.LogChanges
}

// size returns about how many bytes the changes take. In JSON, they take up to twice as many.
func (r reading) size() int { return message.ChangesBytes(r.Logs, changeOverhead) }

// readLocal reads the logs of this node. It leaves out the partitions that the node does not serve,
// and those for which the answer has no room.
func (s *Service) readLocal(ctx context.Context, ranges []api.LogRange) (reading, error) {
	logs := make([]api.LogChanges, len(ranges))
	failures := make([]error, len(ranges))
	var readingEnds sync.WaitGroup
	room := maxReadBytes
	for i, want := range ranges {
		r := s.core.Replicas.Replica(want.Partition)
		if r == nil || r.Serving() == 0 {
			continue
		}
		switch {
		case want.After == api.LogPosition{}:
			readingEnds.Go(func() { logs[i] = api.LogChanges{Partition: want.Partition, Reached: logEnd(ctx, r)} })
		case room > 0:
			logs[i], failures[i] = readLog(r, want, s.core.Replicas.Clock().Now(), &room)
		}
	}
	readingEnds.Wait()
	logs = slices.DeleteFunc(logs, func(l api.LogChanges) bool { return !l.Gone && l.Reached == api.LogPosition{} })
	if err := errors.Join(failures...); err != nil && len(logs) == 0 {
		return reading{}, err
	}
	return reading{Logs: logs}, nil
}

// logEnd returns the position of the last committed entry, or zero if the replica is not the primary. It
// waits for no transaction: a cut pauses them itself, and before a scan any position will do.
func logEnd(ctx context.Context, r *replica.Replica) api.LogPosition {
	at, err := r.ConfirmedHead(ctx)
	if err != nil {
		return api.LogPosition{}
	}
	return api.LogPosition(at)
}

// history is the committed part of a log. [engine.Replica] implements it.
type history interface {
	Head() partition.Position
	After(partition.Position) ([]partition.Entry, error)
}

// readLog returns the first changes in a range, and subtracts their size from room.
func readLog(log history, want api.LogRange, clock uint64, room *int) (api.LogChanges, error) {
	at := partition.Position(want.After)
	end := partition.Position(want.Through)
	if end == (partition.Position{}) {
		end = log.Head()
	}
	gone := api.LogChanges{Partition: want.Partition, Gone: true}
	decoder := effect.NewDecoder()
	defer decoder.Close()
	var changes []api.Change
	for at.LSN < end.LSN && *room > 0 {
		entries, err := log.After(at)
		switch {
		case errors.Is(err, engine.ErrHistoryGone):
			return gone, nil
		case err != nil:
			return api.LogChanges{}, err
		case len(entries) == 0 && log.Head().Epoch < end.Epoch:
			return api.LogChanges{}, nil // this primary is deposed
		case len(entries) == 0:
			return gone, nil
		}
		changes = slices.Grow(changes, len(entries))
		for _, e := range entries { // even beyond the room, or the next request would read them from the disk again
			if e.LSN > end.LSN {
				break
			}
			before := len(changes)
			changes, err = appendChanges(changes, decoder, e, clock)
			if err != nil {
				return api.LogChanges{}, err
			}
			at = e.Position()
			*room -= len(e.Data) + changeOverhead*(len(changes)-before)
		}
	}
	switch {
	case at.Epoch > end.Epoch && want.Through == api.LogPosition{}:
		return api.LogChanges{}, nil // this primary is deposed
	case at.LSN >= end.LSN && at != end:
		return gone, nil // the position is in a part of the log that a recovery has lost
	}
	return api.LogChanges{
		Partition: want.Partition,
		Changes:   changes,
		Reached:   api.LogPosition(at),
		More:      at != end,
	}, nil
}

// appendChanges appends the changes that an entry makes to the keys of clients, and to their pages.
func appendChanges(changes []api.Change, decoder *effect.Decoder, entry partition.Entry, clock uint64) ([]api.Change, error) {
	decoded, err := decoder.Decode(entry.Data)
	for write := range feature.ClientWrites(decoded) {
		changes = append(changes, write.StoredChange(entry.Position(), clock))
	}
	return changes, err
}
