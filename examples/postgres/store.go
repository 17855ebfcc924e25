package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/skshohagmiah/clusterkit"
)

const (
	maxKeyBytes   = 1 << 10
	maxValueBytes = 64 << 10
)

type store struct {
	ck *clusterkit.ClusterKit
	db *database
	// The nodes call this on each other.
	write *clusterkit.Endpoint[write, struct{}]
}

// write is one entry for one copy of a partition.
type write struct {
	PartitionID string
	Entry       clusterkit.Item
}

// serveStore adds the store to a node that is not started yet.
func serveStore(ck *clusterkit.ClusterKit, db *database) {
	s := &store{ck: ck, db: db}
	s.write = clusterkit.NewEndpoint(ck, "write", s.receiveWrite)
	ck.CopyPartitions(clusterkit.Storage{Read: db.read, Store: db.store, Delete: db.drop})
	ck.HandleFunc("GET /kv/{key}", s.onPrimary(s.get))
	ck.HandleFunc("PUT /kv/{key}", s.onPrimary(s.set))
	ck.HandleFunc("DELETE /kv/{key}", s.onPrimary(s.delete))
}

// onPrimary runs a handler on the primary of the key. An error becomes status 503, which tells
// the client to try again.
func (s *store) onPrimary(handle func(http.ResponseWriter, *http.Request, *clusterkit.Partition) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		key := r.PathValue("key")
		if len(key) > maxKeyBytes {
			http.Error(w, "the key is too long: use up to 1 KiB", http.StatusBadRequest)
			return
		}
		partition, err := s.ck.GetPartition(key)
		if err == nil && !s.ck.IsPrimary(partition) {
			s.ck.Forward(w, r, partition)
			return
		}
		if err == nil {
			err = handle(w, r, partition)
		}
		var tooLarge *http.MaxBytesError
		switch {
		case errors.As(err, &tooLarge):
			http.Error(w, "the value is too long: use up to 64 KiB", http.StatusBadRequest)
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}

// get asks IsPrimary again after the read. No other primary can then have written before it.
func (s *store) get(w http.ResponseWriter, r *http.Request, partition *clusterkit.Partition) error {
	entry, found, err := s.db.find(r.Context(), partition.ID, r.PathValue("key"))
	switch {
	case err != nil:
		return err
	case !s.ck.IsPrimary(partition):
		s.ck.Forward(w, r, partition)
	case !found || entry.Deleted:
		http.NotFound(w, r)
	default:
		w.Header().Set("Content-Type", "application/octet-stream")
		_, _ = w.Write(entry.Value)
	}
	return nil
}

func (s *store) set(w http.ResponseWriter, r *http.Request, partition *clusterkit.Partition) error {
	value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxValueBytes))
	if err != nil {
		return fmt.Errorf("read the value: %w", err)
	}
	return s.replicate(r.Context(), partition, clusterkit.Item{Key: r.PathValue("key"), Value: value})
}

func (s *store) delete(_ http.ResponseWriter, r *http.Request, partition *clusterkit.Partition) error {
	return s.replicate(r.Context(), partition, clusterkit.Item{Key: r.PathValue("key"), Deleted: true})
}

// replicate returns nil when the databases of all copies have committed the entry.
func (s *store) replicate(ctx context.Context, partition *clusterkit.Partition, e clusterkit.Item) error {
	return s.ck.Replicate(ctx, partition, func(ctx context.Context, node *clusterkit.Node, version clusterkit.Version) error {
		request := write{PartitionID: partition.ID, Entry: e}
		request.Entry.Version = version
		_, err := s.write.Call(ctx, node, request)
		return err
	})
}

func (s *store) receiveWrite(ctx context.Context, w write) (struct{}, error) {
	return struct{}{}, s.db.store(ctx, w.PartitionID, []clusterkit.Item{w.Entry})
}
