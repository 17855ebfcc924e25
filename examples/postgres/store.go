package main

import (
	"errors"
	"io"
	"net/http"

	"github.com/skshohagmiah/clusterkit"
)

const (
	maxKeyBytes   = 1 << 10
	maxValueBytes = 64 << 10
)

type store struct{ db *clusterkit.DB }

// serveStore adds the store to a node that is not started yet.
func serveStore(ck *clusterkit.ClusterKit, local *database) {
	s := store{db: clusterkit.NewDB(ck, local.storage())}
	ck.HandleFunc("GET /kv/{key}", s.get)
	ck.HandleFunc("PUT /kv/{key}", s.set)
	ck.HandleFunc("DELETE /kv/{key}", s.set)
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
	if len(r.PathValue("key")) > maxKeyBytes {
		http.Error(w, "the key is too long: use up to 1 KiB", http.StatusBadRequest)
		return
	}
	value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxValueBytes))
	if err != nil {
		http.Error(w, "cannot read a value of up to 64 KiB: "+err.Error(), http.StatusBadRequest)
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
