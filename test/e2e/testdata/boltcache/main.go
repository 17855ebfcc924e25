// Command boltcache serves GET, PUT and DELETE of /cache/{key} with NewDB and bbolt. It also
// compiles with the last release. With TOMBSTONES=purge, its storage keeps no deleted items.
// It has a fault while the working directory has a file "slow Store", "slow Read" or "failing Store".
package main

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit"
)

func main() {
	id := os.Getenv("NODE_ID")
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID:    id,
		HTTPAddr:  os.Getenv("HTTP_ADDR"),
		RaftAddr:  os.Getenv("RAFT_ADDR"),
		JoinAddr:  os.Getenv("JOIN_ADDR"),
		Bootstrap: id == "node-1",
		DataDir:   "data",
		Config:    &clusterkit.Config{ClusterName: "boltcache", PartitionCount: 4, ReplicationFactor: 3},
	})
	check(err)
	file, err := bbolt.Open("items.db", 0o600, nil)
	check(err)
	local := storage{file: file, purges: os.Getenv("TOMBSTONES") == "purge"}
	s := server{clusterkit.NewDB(ck, clusterkit.Storage{Read: local.read, Store: local.store, Delete: local.drop})}
	ck.HandleFunc("GET /cache/{key}", s.get)
	ck.HandleFunc("PUT /cache/{key}", s.put)
	ck.HandleFunc("DELETE /cache/{key}", s.delete)

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	check(clusterkit.Run(ctx, ck))
	check(file.Close())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

type server struct{ db *clusterkit.DB }

func (s server) get(w http.ResponseWriter, r *http.Request) {
	item, found, err := s.db.Read(r.Context(), r.PathValue("key"))
	switch {
	case err != nil:
		report(w, err)
	case !found:
		http.NotFound(w, r)
	default:
		_, _ = w.Write(item.Value)
	}
}

// put uses Write or Update, depending on the value, so that both run between releases.
func (s server) put(w http.ResponseWriter, r *http.Request) {
	value, err := io.ReadAll(r.Body)
	if err != nil {
		report(w, err)
		return
	}
	item := clusterkit.Item{Key: r.PathValue("key"), Value: value, Deleted: len(value) == 0}
	if item.Deleted || value[len(value)-1]%2 == 0 {
		report(w, s.db.Write(r.Context(), item))
		return
	}
	replace := func(clusterkit.Item, bool) (clusterkit.Item, error) { return item, nil }
	report(w, s.db.Update(r.Context(), item.Key, replace))
}

func (s server) delete(w http.ResponseWriter, r *http.Request) {
	report(w, s.db.Write(r.Context(), clusterkit.Item{Key: r.PathValue("key"), Deleted: true}))
}

// report responds with an error, if there is one. Status 503 means that nothing was written.
func report(w http.ResponseWriter, err error) {
	switch {
	case errors.Is(err, clusterkit.ErrUnavailable):
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case err != nil:
		http.Error(w, err.Error(), http.StatusGatewayTimeout)
	}
}

// storage has a bucket for each partition, with a gob-encoded record for each key.
type storage struct {
	file   *bbolt.DB
	purges bool
}

type record struct {
	Value   []byte
	Version clusterkit.Version
	Deleted bool
}

func (s storage) read(_ context.Context, partitionID, after string, _ int, yield func(clusterkit.Item) bool) error {
	delayIfExists("slow Read")
	return s.file.View(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket([]byte(partitionID))
		if bucket == nil {
			return nil
		}
		cursor := bucket.Cursor()
		for key, text := cursor.Seek([]byte(after + "\x00")); key != nil; key, text = cursor.Next() {
			var r record
			if err := gob.NewDecoder(bytes.NewReader(text)).Decode(&r); err != nil {
				return err
			}
			if !yield(clusterkit.Item{Key: string(key), Value: r.Value, Version: r.Version, Deleted: r.Deleted}) {
				break
			}
		}
		return nil
	})
}

func (s storage) store(_ context.Context, partitionID string, items []clusterkit.Item) error {
	if err := injectFault(); err != nil {
		return err
	}
	return s.file.Update(func(tx *bbolt.Tx) error {
		bucket, err := tx.CreateBucketIfNotExists([]byte(partitionID))
		if err != nil {
			return err
		}
		for _, item := range items {
			if err := s.storeItem(bucket, item); err != nil {
				return err
			}
		}
		return nil
	})
}

func delayIfExists(file string) {
	if _, err := os.Stat(file); err == nil {
		<-time.After(100 * time.Millisecond)
	}
}

func injectFault() error {
	delayIfExists("slow Store")
	if _, err := os.Stat("failing Store"); err == nil {
		return errors.New("injected storage failure")
	}
	return nil
}

func (s storage) storeItem(bucket *bbolt.Bucket, item clusterkit.Item) error {
	key := []byte(item.Key)
	var stored record
	if text := bucket.Get(key); text != nil {
		if err := gob.NewDecoder(bytes.NewReader(text)).Decode(&stored); err != nil {
			return err
		}
	}
	if stored.Version.After(item.Version) {
		return nil
	}
	if item.Deleted && s.purges {
		return bucket.Delete(key)
	}
	var text bytes.Buffer
	err := gob.NewEncoder(&text).Encode(record{Value: item.Value, Version: item.Version, Deleted: item.Deleted})
	if err != nil {
		return err
	}
	return bucket.Put(key, text.Bytes())
}

func (s storage) drop(_ context.Context, partitionID string) error {
	return s.file.Update(func(tx *bbolt.Tx) error {
		if tx.Bucket([]byte(partitionID)) == nil {
			return nil
		}
		return tx.DeleteBucket([]byte(partitionID))
	})
}
