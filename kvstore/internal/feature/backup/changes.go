package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

const (
	// maxReadBytes is the size at which a primary stops adding log entries to its answer.
	maxReadBytes = 1 << 20
	// changeOverhead is about the size of a change in an answer, beyond key and value.
	changeOverhead = 128
	// maxPrimaries limits the primaries that contribute to one answer, and so its size.
	maxPrimaries = 4
)

// Changes returns the first changes in some of the ranges.
func (s *Service) Changes(ctx context.Context, req api.ChangesRequest) (answer api.ChangesAnswer, err error) {
	m := s.core.Cluster.Map()
	if m == nil {
		return answer, errNoMap
	}
	if err := checkRanges(req.Logs, len(m.Partitions)); err != nil {
		return answer, err
	}
	ctx, cancel := context.WithTimeout(ctx, engine.RouteTimeout)
	defer cancel()
	retries := s.core.Engine.Retries(ctx)
	for retries.Next() {
		reason := fmt.Errorf("%s has no primary that serves", m.Partitions[req.Logs[0].Partition].ID)
		for some := range slices.Chunk(byPrimary(s.core.Cluster.Map(), req.Logs), maxPrimaries) {
			answers, err := s.readShares(ctx, bulkLogs, some)
			for _, a := range answers {
				answer.Logs = append(answer.Logs, a.Logs...)
			}
			if len(answer.Logs) > 0 {
				return answer, nil
			}
			if err != nil {
				reason = err
			}
		}
		retries.Again(&peer.NotExecuted{Cause: reason})
	}
	return answer, api.Errorf(api.CodeUnavailable, "%v", retries.Err())
}

func checkRanges(ranges []api.LogRange, partitions int) error {
	if len(ranges) == 0 {
		return api.Errorf(api.CodeBadRequest, "logs: it is empty: name at least one partition")
	}
	named := make([]bool, partitions)
	for i, r := range ranges {
		switch {
		case r.Partition < 0 || r.Partition >= partitions:
			return api.Errorf(api.CodeBadRequest, "logs[%d].partition: %d is out of range, use 0 to %d", i, r.Partition, partitions-1)
		case named[r.Partition]:
			return api.Errorf(api.CodeBadRequest, "logs[%d].partition: %d is named twice: use one range for each partition", i, r.Partition)
		case r.After == api.LogPosition{} && r.Through != api.LogPosition{}:
			return api.Errorf(api.CodeBadRequest, "logs[%d].after: it is missing: set it, or leave out through", i)
		}
		named[r.Partition] = true
	}
	return nil
}

// reading is the answer of one primary.
type reading struct {
	Logs []api.LogChanges
	// Protocol is that of the node's map, after it has read the logs.
	Protocol int
}

// readLocal reads the logs of this node. It leaves out the partitions that the node does not serve,
// and those for which the answer has no room.
func (s *Service) readLocal(ctx context.Context, ranges []api.LogRange) (reading, error) {
	logs, failures := make([]api.LogChanges, len(ranges)), make([]error, len(ranges))
	var heads sync.WaitGroup
	room := maxReadBytes
	for i, want := range ranges {
		switch r := s.core.Replicas.Replica(want.Partition); {
		case r == nil || r.Serving() == 0:
		case want.After == api.LogPosition{}:
			heads.Go(func() { logs[i] = api.LogChanges{Partition: want.Partition, Reached: head(ctx, r)} })
		case room > 0:
			logs[i], failures[i] = readLog(r, want, s.core.Replicas.Clock().Now(), &room)
		}
	}
	heads.Wait()
	logs = slices.DeleteFunc(logs, func(l api.LogChanges) bool { return !l.Gone && l.Reached == api.LogPosition{} })
	if err := errors.Join(failures...); err != nil && len(logs) == 0 {
		return reading{}, err
	}
	return reading{logs, s.core.Cluster.Map().Protocol}, nil
}

// head returns the position that a snapshot would have, or zero if the replica is not the primary.
func head(ctx context.Context, r *replica.Replica) api.LogPosition {
	view, err := r.Settle(ctx, nil)
	if err != nil {
		return api.LogPosition{}
	}
	at := r.Head()
	if err := view.Confirm(ctx); err != nil {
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
	at, end := partition.Position(want.After), partition.Position(want.Through)
	if end == (partition.Position{}) {
		end = log.Head()
	}
	gone := api.LogChanges{Partition: want.Partition, Gone: true}
	var changes []api.Change
	for at.LSN < end.LSN && *room > 0 {
		entries, err := log.After(at)
		if errors.Is(err, engine.ErrHistoryGone) || err == nil && len(entries) == 0 && log.Head().Epoch >= end.Epoch {
			return gone, nil
		}
		if err != nil || len(entries) == 0 {
			return api.LogChanges{}, err // without an error, this primary is deposed
		}
		for _, e := range entries {
			if e.LSN > end.LSN || *room <= 0 {
				break
			}
			before := len(changes)
			if changes, err = appendChanges(changes, e, clock); err != nil {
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
	return api.LogChanges{Partition: want.Partition, Changes: changes, Reached: api.LogPosition(at), More: at != end}, nil
}

// appendChanges appends the changes that an entry makes to the keys of clients.
func appendChanges(changes []api.Change, e partition.Entry, clock uint64) ([]api.Change, error) {
	decoded, err := effect.Decode(e.Data)
	for _, o := range decoded.Effects {
		database, key, ok := command.SplitKey(o.Key)
		if !ok {
			continue
		}
		c := api.Change{Database: database, Key: key, Version: command.Version(o.VersionIn(e.Position()))}
		if o.Kind == effect.Delete || o.Expires != 0 && o.Expires <= clock {
			c.Deleted = true
		} else {
			c.Value, c.TTL = o.Value, int64(o.Expires-min(o.Expires, clock))
		}
		changes = append(changes, c)
	}
	return changes, err
}
