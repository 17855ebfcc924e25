package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

const (
	maxValueBytes = 1 << 20
	// writeTimeout is the limit of GetPartition. A slower write may have missed a new copy.
	writeTimeout = time.Second
	copyTimeout  = 10 * time.Second
	retryDelay   = 200 * time.Millisecond
)

type store struct {
	ck      *clusterkit.ClusterKit
	client  *http.Client
	local   memory
	counter atomic.Uint64
}

// serveStore adds an empty store to a node that is not started yet.
func serveStore(ck *clusterkit.ClusterKit) {
	s := &store{
		ck:     ck,
		client: &http.Client{Transport: &http.Transport{DialContext: ck.DialContext}, Timeout: copyTimeout},
		local:  memory{partitions: map[string]entries{}},
	}
	ck.HandleFunc("PUT /kv/{key}", orUnavailable(s.set))
	ck.HandleFunc("GET /kv/{key}", orUnavailable(s.get))
	ck.HandleFunc("POST /copies/{partition}", s.nodesOnly(orUnavailable(s.receiveWrite)))
	ck.HandleFunc("GET /copies/{partition}", s.nodesOnly(orUnavailable(s.sendPartition)))
	ck.HandleFunc("GET /stored", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(s.local.counts()) })
	ck.OnPartitionChange(s.copyPartition)
	ck.HandlePartitionRelease(func(_ context.Context, partitionID string) error {
		s.local.drop(partitionID)
		return nil
	})
}

// set acknowledges a value when the primary and all replicas have it.
func (s *store) set(w http.ResponseWriter, r *http.Request) error {
	value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxValueBytes))
	if err != nil {
		http.Error(w, "cannot read a value of up to 1 MiB: "+err.Error(), http.StatusBadRequest)
		return nil
	}
	deadline := time.Now().Add(writeTimeout)
	partition, err := s.ck.GetPartition(r.PathValue("key"))
	if err != nil {
		return err
	}
	if !s.ck.IsPrimary(partition) {
		s.ck.Forward(w, r, partition)
		return nil
	}
	ctx, cancel := context.WithDeadline(r.Context(), deadline)
	defer cancel()
	write := entries{r.PathValue("key"): {Value: value, Epoch: partition.Epoch, Counter: s.counter.Add(1)}}
	for _, replica := range s.ck.GetReplicas(partition) {
		if err := s.sendWrite(ctx, &replica, partition.ID, write); err != nil {
			return err
		}
	}
	s.local.merge(partition.ID, write) // last, so that readers see only what the replicas have
	if !s.ck.IsPrimary(partition) || time.Now().After(deadline) {
		return errors.New("the write was too slow, or the primary has changed: repeat it")
	}
	return nil
}

// get reads before it asks IsPrimary. No other primary can then have written before the read.
func (s *store) get(w http.ResponseWriter, r *http.Request) error {
	partition, err := s.ck.GetPartition(r.PathValue("key"))
	if err != nil {
		return err
	}
	switch value, found := s.local.value(partition.ID, r.PathValue("key")); {
	case !s.ck.IsPrimary(partition):
		s.ck.Forward(w, r, partition)
	case !found:
		http.NotFound(w, r)
	default:
		w.Header().Set("Content-Type", "application/octet-stream")
		_, _ = w.Write(value)
	}
	return nil
}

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

// orUnavailable answers an error with status 503, which tells the client to try again.
func orUnavailable(handle func(http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := handle(w, r); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}
