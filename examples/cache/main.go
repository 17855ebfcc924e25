// Command cache keeps values in memory on several nodes. Every node takes every
// request. A value that was stored survives as long as one of its nodes does.
//
// It is built on package replicated, which gets only fixes. For a new program, begin with
// examples/embedded or examples/bank.
//
//	go build ./examples/cache
//	NODE_ID=node-1 HTTP_ADDR=:8080 RAFT_ADDR=:9001 ./cache &
//	NODE_ID=node-2 HTTP_ADDR=:8081 RAFT_ADDR=:9002 ./cache &
//	NODE_ID=node-3 HTTP_ADDR=:8082 RAFT_ADDR=:9003 ./cache &
//	curl -fs --retry 5 --retry-all-errors -X PUT -d hello localhost:8080/cache/greeting
//	curl -fs --retry 5 --retry-all-errors localhost:8082/cache/greeting
//
// On other addresses, set JOIN_ADDR to the HTTP addresses of all nodes, also on node-1.
package main

import (
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/replicated"
)

// values are the values of one partition. A command sets the value of its key. An empty
// value deletes the key.
type values map[string][]byte

func (v values) Apply(c replicated.Command) ([]byte, error) {
	if v[c.Key] = c.Data; len(c.Data) == 0 {
		delete(v, c.Key)
	}
	return nil, nil
}

func (v values) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(v) }
func (v values) Restore(r io.Reader) error  { return gob.NewDecoder(r).Decode(&v) }

func main() {
	id := os.Getenv("NODE_ID")
	store, err := replicated.Open(clusterkit.Options{
		NodeID: id, HTTPAddr: os.Getenv("HTTP_ADDR"), RaftAddr: os.Getenv("RAFT_ADDR"), DataDir: "data-" + id,
		JoinAddr:  cmp.Or(os.Getenv("JOIN_ADDR"), "localhost:8080,localhost:8081,localhost:8082"),
		Bootstrap: id == "node-1", // only if no node of JoinAddr has a cluster
	}, func() values { return values{} }, replicated.Options{})
	if err != nil {
		log.Fatal(err)
	}
	set := func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, replicated.MaxDataBytes))
		if err == nil {
			_, err = store.Update(r.Context(), r.PathValue("key"), value)
		}
		replicated.WriteHTTP(w, nil, err)
	}
	store.HandleFunc("PUT /cache/{key}", set)
	store.HandleFunc("DELETE /cache/{key}", set)
	store.HandleFunc("GET /cache/{key}", store.AtPrimary("key", func(w http.ResponseWriter, r *http.Request) {
		var value []byte
		err := store.View(r.Context(), r.PathValue("key"), func(v values) error { value = v[r.PathValue("key")]; return nil })
		if value == nil && err == nil {
			http.NotFound(w, r)
			return
		}
		replicated.WriteHTTP(w, value, err)
	}))
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := store.Run(interrupted); err != nil && !errors.Is(err, clusterkit.ErrLeft) {
		log.Fatal(err)
	}
}
