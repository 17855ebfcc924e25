package main

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

const (
	batchSize     = 100
	rowsPerSecond = 2000
	batchTimeout  = 30 * time.Second
	retryDelay    = 200 * time.Millisecond
)

// cursor asks for the entries of a partition that follow a key.
type cursor struct{ PartitionID, After string }

// copyPartition is the copy hook. Its return completes the copy, so it gives up only when the copy
// is no longer needed. After a failure it goes on at the same key: every complete copy has the
// earlier writes, and the later ones come here by themselves.
func (s *store) copyPartition(partitionID string, copyFrom, copyTo *clusterkit.Node) {
	if copyTo.ID != s.ck.GetMyNodeID() || copyFrom == nil {
		return // another node copies, or the partition starts empty
	}
	next := cursor{PartitionID: partitionID}
	for s.needs(partitionID) {
		batch, err := s.copyBatch(copyFrom, next)
		if err != nil {
			s.ck.Logger().Warn("cannot copy a batch yet", "partition", partitionID, "error", err)
			<-time.After(retryDelay)
			copyFrom = s.primaryOr(copyFrom, partitionID)
			continue
		}
		<-time.After(s.copyRate.ReserveN(time.Now(), len(batch)).Delay())
		if len(batch) < batchSize {
			return
		}
		next.After = batch[len(batch)-1].Key
	}
}

// needs is false only if it is certain that this node stops, or no longer gets the partition.
func (s *store) needs(partitionID string) bool {
	select {
	case <-s.ck.Done():
		return false
	default:
	}
	partition, err := s.ck.GetPartitionByID(partitionID)
	return err != nil || s.ck.IsReplica(partition)
}

func (s *store) primaryOr(fallback *clusterkit.Node, partitionID string) *clusterkit.Node {
	partition, err := s.ck.GetPartitionByID(partitionID)
	if err != nil {
		return fallback
	}
	if primary := s.ck.GetPrimary(partition); primary != nil {
		return primary
	}
	return fallback
}

func (s *store) copyBatch(from *clusterkit.Node, next cursor) ([]entry, error) {
	ctx, cancel := context.WithTimeout(context.Background(), batchTimeout)
	defer cancel()
	batch, err := s.read.Call(ctx, from, next)
	if err != nil || len(batch) == 0 {
		return nil, err
	}
	if err := s.db.merge(ctx, next.PartitionID, batch); err != nil {
		return nil, err
	}
	return batch, s.db.verify(ctx, next.PartitionID, batch)
}

// verify reads a batch back. Each key must have the same entry, or one of a later write.
func (db *database) verify(ctx context.Context, partitionID string, batch []entry) error {
	var keys []string
	for _, e := range batch {
		keys = append(keys, e.Key)
	}
	found, err := db.find(ctx, partitionID, keys...)
	if err != nil {
		return err
	}
	stored := map[string]entry{}
	for _, e := range found {
		stored[e.Key] = e
	}
	for _, want := range batch {
		got := stored[want.Key]
		same := got.Version == want.Version && got.Deleted == want.Deleted && bytes.Equal(got.Value, want.Value)
		if !same && !got.Version.After(want.Version) {
			return fmt.Errorf("the key %q differs from its source after the copy", want.Key)
		}
	}
	return nil
}

// sendBatch answers only if this node's copy was complete before and after it has read.
func (s *store) sendBatch(ctx context.Context, c cursor) ([]entry, error) {
	if err := s.checkComplete(c.PartitionID); err != nil {
		return nil, err
	}
	batch, err := s.db.after(ctx, c.PartitionID, c.After)
	if err != nil {
		return nil, err
	}
	return batch, s.checkComplete(c.PartitionID)
}

func (s *store) checkComplete(partitionID string) error {
	partition, err := s.ck.GetPartitionByID(partitionID)
	if err == nil && !s.ck.IsComplete(partition, s.ck.GetMyNodeID()) {
		return fmt.Errorf("this node has no complete copy of %s", partitionID)
	}
	return err
}
