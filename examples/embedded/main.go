// Command embedded has the key-value store inside its own process. Each process is a node, and
// takes every request. kvctl, the console and /metrics work on the same port.
//
//	go build ./examples/embedded
//	NODE_ID=node-1 HTTP_ADDR=:8080 RAFT_ADDR=:9001 ./embedded &
//	NODE_ID=node-2 HTTP_ADDR=:8081 RAFT_ADDR=:9002 ./embedded &
//	NODE_ID=node-3 HTTP_ADDR=:8082 RAFT_ADDR=:9003 ./embedded &
//	curl -fs --retry 5 --retry-all-errors -X PUT -d hello localhost:8080/embedded/greeting
//	curl -fs --retry 5 --retry-all-errors localhost:8082/embedded/greeting
//
// On other addresses, set JOIN_ADDR to the HTTP addresses of all nodes, also on node-1. Addresses
// other than loopback also need the same JOIN_TOKEN on all nodes.
package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// open opens the store of a node, and adds the routes. The tests use it too.
func open(control clusterkit.Options, o kvstore.Options) (*kvstore.Store, error) {
	store, err := kvstore.New(control, o)
	if err != nil {
		return nil, err
	}
	// These routes need no credentials, so the prefix keeps their clients away from other keys.
	const prefix = "embedded/"
	// The store takes larger values, but any number of these requests may be in memory at once.
	const maxValueBytes = 1 << 20
	store.HandleFunc("PUT /embedded/{key}", func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxValueBytes))
		if err != nil {
			http.Error(w, "cannot read the value: "+err.Error(), http.StatusBadRequest)
			return
		}
		_, err = store.Client().Set(r.Context(), prefix+r.PathValue("key"), value)
		answer(w, nil, err)
	})
	store.HandleFunc("GET /embedded/{key}", func(w http.ResponseWriter, r *http.Request) {
		value, err := store.Client().Get(r.Context(), prefix+r.PathValue("key"))
		answer(w, value.Data, err)
	})
	return store, nil
}

func main() {
	id := os.Getenv("NODE_ID")
	store, err := open(clusterkit.Options{
		NodeID: id, HTTPAddr: os.Getenv("HTTP_ADDR"), RaftAddr: os.Getenv("RAFT_ADDR"), DataDir: "data-" + id,
		JoinAddr:  cmp.Or(os.Getenv("JOIN_ADDR"), "localhost:8080,localhost:8081,localhost:8082"),
		Bootstrap: id == "node-1", // only if no node of JoinAddr has a cluster
		Token:     os.Getenv("JOIN_TOKEN"),
	}, kvstore.Options{RedisAddr: os.Getenv("RESP_ADDR")})
	if err != nil {
		log.Fatal(err)
	}
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err = store.Start(interrupted); err == nil {
		err = store.Wait(interrupted)
	}
	if err != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, clusterkit.ErrLeft) {
		log.Fatal(err)
	}
}

func answer(w http.ResponseWriter, value []byte, err error) {
	switch {
	case err == nil:
		w.Header().Set("Content-Type", "application/octet-stream")
		_, _ = w.Write(value)
	case errors.Is(err, api.ErrNotFound):
		http.Error(w, err.Error(), http.StatusNotFound)
	case errors.Is(err, api.ErrOutcomeUnknown):
		http.Error(w, err.Error(), http.StatusGatewayTimeout)
	default:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}
