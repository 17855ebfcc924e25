// Command db is an application on NewDB that every release since 0.5.0 can build. It takes the
// settings of kvnode. PUT /items/KEY stores the body, or deletes the key if the body is empty.
//
// Its storage is part of the golden data, so its format must not change. It keeps no tombstones,
// so only the library can keep a deleted key from returning.
package main

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"io"
	"log"
	"maps"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"github.com/skshohagmiah/clusterkit"
)

func main() {
	dir := os.Getenv("DATA_DIR")
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID:    os.Getenv("NODE_ID"),
		HTTPAddr:  os.Getenv("HTTP_ADDR"),
		RaftAddr:  os.Getenv("RAFT_ADDR"),
		DataDir:   filepath.Join(dir, "cluster"),
		JoinAddr:  os.Getenv("JOIN_ADDR"),
		Bootstrap: os.Getenv("BOOTSTRAP") == "true",
		Config:    &clusterkit.Config{ClusterName: "db", PartitionCount: 4, ReplicationFactor: 3},
	})
	check(err)
	local := &storage{dir: dir}
	db := clusterkit.NewDB(ck, clusterkit.Storage{Read: local.read, Store: local.store, Delete: local.drop})
	ck.HandleFunc("GET /items/{key}", func(w http.ResponseWriter, r *http.Request) {
		item, _, err := db.Read(r.Context(), r.PathValue("key"))
		report(w, err)
		_, _ = w.Write(item.Value)
	})
	ck.HandleFunc("PUT /items/{key}", func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(r.Body)
		if err == nil {
			err = db.Write(r.Context(), clusterkit.Item{Key: r.PathValue("key"), Value: value, Deleted: len(value) == 0})
		}
		report(w, err)
	})
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	check(clusterkit.Run(ctx, ck))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func report(w http.ResponseWriter, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// storage has one file for each partition, which it replaces with every write. That survives the
// crash of a process.
type storage struct {
	mu  sync.Mutex
	dir string
}

type record struct {
	Value   []byte
	Version clusterkit.Version
}

func (s *storage) load(partitionID string) (map[string]record, error) {
	records := map[string]record{}
	text, err := os.ReadFile(filepath.Join(s.dir, partitionID))
	if errors.Is(err, os.ErrNotExist) {
		return records, nil
	}
	if err != nil {
		return nil, err
	}
	return records, gob.NewDecoder(bytes.NewReader(text)).Decode(&records)
}

func (s *storage) read(_ context.Context, partitionID, after string, _ int, yield func(clusterkit.Item) bool) error {
	records, err := s.load(partitionID)
	for _, key := range slices.Sorted(maps.Keys(records)) {
		if key > after && !yield(clusterkit.Item{Key: key, Value: records[key].Value, Version: records[key].Version}) {
			break
		}
	}
	return err
}

func (s *storage) store(_ context.Context, partitionID string, items []clusterkit.Item) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	records, err := s.load(partitionID)
	if err != nil {
		return err
	}
	for _, item := range items {
		switch {
		case records[item.Key].Version.After(item.Version):
		case item.Deleted:
			delete(records, item.Key)
		default:
			records[item.Key] = record{Value: item.Value, Version: item.Version}
		}
	}
	var text bytes.Buffer
	if err := gob.NewEncoder(&text).Encode(records); err != nil {
		return err
	}
	next := filepath.Join(s.dir, "next")
	if err := os.WriteFile(next, text.Bytes(), 0o600); err != nil {
		return err
	}
	return os.Rename(next, filepath.Join(s.dir, partitionID))
}

func (s *storage) drop(_ context.Context, partitionID string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return os.RemoveAll(filepath.Join(s.dir, partitionID))
}
