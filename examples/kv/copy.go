package main

import (
	"context"
	"errors"
	"log"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

const (
	// batchBytes keeps a batch below the limit of an endpoint.
	batchBytes   = 2 << 20
	batchTimeout = 10 * time.Second
	retryDelay   = 200 * time.Millisecond
)

// cursor asks for the entries of a partition that follow a key.
type cursor struct{ PartitionID, After string }

// copyPartition is the copy hook. The copy counts as complete when the hook returns, so it retries
// for as long as this node needs the data.
func (s *store) copyPartition(partitionID string, copyFrom, copyTo *clusterkit.Node) {
	if copyTo.ID != s.ck.GetMyNodeID() || copyFrom == nil {
		return // another node copies, or the partition starts empty
	}
	for {
		err := s.fetchPartition(copyFrom, partitionID)
		if err == nil {
			return
		}
		log.Printf("cannot copy %s yet: %v", partitionID, err)
		select {
		case <-s.ck.Done():
			return
		case <-time.After(retryDelay):
		}
		partition, err := s.ck.GetPartitionByID(partitionID)
		if err != nil {
			continue
		}
		if !s.ck.IsReplica(partition) {
			return
		}
		if primary := s.ck.GetPrimary(partition); primary != nil {
			copyFrom = primary
		}
	}
}

// fetchPartition copies the entries in the order of their keys.
func (s *store) fetchPartition(from *clusterkit.Node, partitionID string) error {
	next := cursor{PartitionID: partitionID}
	for {
		ctx, cancel := context.WithTimeout(context.Background(), batchTimeout)
		batch, err := s.read.Call(ctx, from, next)
		cancel()
		if err != nil || len(batch) == 0 {
			return err
		}
		s.local.merge(partitionID, batch)
		for key := range batch {
			next.After = max(next.After, key)
		}
	}
}

// sendEntries answers only if this node's copy was complete before and after it has read.
func (s *store) sendEntries(_ context.Context, c cursor) (entries, error) {
	completeBefore := s.isComplete(c.PartitionID)
	batch := s.local.after(c.PartitionID, c.After, batchBytes)
	if !completeBefore || !s.isComplete(c.PartitionID) {
		return nil, errors.New("this node has no complete copy of " + c.PartitionID)
	}
	return batch, nil
}

func (s *store) isComplete(partitionID string) bool {
	partition, err := s.ck.GetPartitionByID(partitionID)
	return err == nil && s.ck.IsComplete(partition, s.ck.GetMyNodeID())
}
