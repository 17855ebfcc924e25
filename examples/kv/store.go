package main

import (
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/skshohagmiah/clusterkit"
)

const maxValueBytes = 1 << 20

type store struct {
	ck    *clusterkit.ClusterKit
	local memory
	// The nodes call this on each other.
	write *clusterkit.Endpoint[write, struct{}]
}

// write is one item for one copy of a partition.
type write struct {
	PartitionID string
	Item        clusterkit.Item
}

// serveStore adds an empty store to a node that is not started yet.
func serveStore(ck *clusterkit.ClusterKit) {
	s := &store{ck: ck, local: memory{partitions: map[string]sortedItems{}}}
	s.write = clusterkit.NewEndpoint(ck, "write", s.receiveWrite)
	ck.CopyPartitions(clusterkit.Storage{Read: s.local.read, Store: s.local.store, Delete: s.local.drop})
	ck.HandleFunc("PUT /kv/{key}", orUnavailable(s.set))
	ck.HandleFunc("DELETE /kv/{key}", orUnavailable(s.set))
	ck.HandleFunc("GET /kv/{key}", orUnavailable(s.get))
	ck.HandleFunc("GET /stored", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(s.local.counts()) })
}

// set acknowledges a value or a deletion when the primary and all replicas have it.
func (s *store) set(w http.ResponseWriter, r *http.Request) error {
	key := r.PathValue("key")
	value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxValueBytes))
	if err != nil {
		http.Error(w, "cannot read a value of up to 1 MiB: "+err.Error(), http.StatusBadRequest)
		return nil //nolint:nilerr // the client has its answer, and must not try again
	}
	partition, err := s.ck.GetPartition(key)
	if err != nil {
		return err
	}
	if !s.ck.IsPrimary(partition) {
		s.ck.Forward(w, r, partition)
		return nil
	}
	return s.ck.Replicate(r.Context(), partition, func(ctx context.Context, node *clusterkit.Node, version clusterkit.Version) error {
		item := clusterkit.Item{Key: key, Value: value, Version: version, Deleted: r.Method == http.MethodDelete}
		_, err := s.write.Call(ctx, node, write{partition.ID, item})
		return err
	})
}

func (s *store) receiveWrite(ctx context.Context, w write) (struct{}, error) {
	return struct{}{}, s.local.store(ctx, w.PartitionID, []clusterkit.Item{w.Item})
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

// orUnavailable answers an error with status 503, which tells the client to try again.
func orUnavailable(handle func(http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := handle(w, r); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}
