package main

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/skshohagmiah/clusterkit"
)

const maxValueBytes = 1 << 20

type store struct{ db *clusterkit.DB }

// serveStore adds an empty store to a node that is not started yet.
func serveStore(ck *clusterkit.ClusterKit) {
	local := &memory{partitions: map[string][]*clusterkit.Item{}}
	s := store{db: clusterkit.NewDB(ck, clusterkit.Storage{Read: local.read, Store: local.store, Delete: local.drop})}
	ck.HandleFunc("GET /kv/{key}", s.get)
	ck.HandleFunc("PUT /kv/{key}", s.set)
	ck.HandleFunc("DELETE /kv/{key}", s.set)
	ck.HandleFunc("GET /stored", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(local.counts()) })
}

func (s store) get(w http.ResponseWriter, r *http.Request) {
	item, found, err := s.db.Read(r.Context(), r.PathValue("key"))
	switch {
	case err != nil:
		fail(w, err)
	case !found:
		http.NotFound(w, r)
	default:
		w.Header().Set("Content-Type", "application/octet-stream")
		_, _ = w.Write(item.Value)
	}
}

func (s store) set(w http.ResponseWriter, r *http.Request) {
	value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxValueBytes))
	if err != nil {
		http.Error(w, "cannot read a value of up to 1 MiB: "+err.Error(), http.StatusBadRequest)
		return
	}
	item := clusterkit.Item{Key: r.PathValue("key"), Value: value, Deleted: r.Method == http.MethodDelete}
	if err := s.db.Write(r.Context(), item); err != nil {
		fail(w, err)
	}
}

// fail responds with 503 if nothing was written, and with 504 if the outcome is unknown.
func fail(w http.ResponseWriter, err error) {
	status := http.StatusServiceUnavailable
	if errors.Is(err, clusterkit.ErrUnknown) {
		status = http.StatusGatewayTimeout
	}
	http.Error(w, err.Error(), status)
}
