// Command durable is a replicated key-value store on disk, built on boltstorage.OpenDB.
// Every node takes every request.
//
//	go build ./examples/durable
//	NODE_ID=node-1 HTTP_ADDR=:8080 RAFT_ADDR=:9001 ./durable &
//	NODE_ID=node-2 HTTP_ADDR=:8081 RAFT_ADDR=:9002 ./durable &
//	NODE_ID=node-3 HTTP_ADDR=:8082 RAFT_ADDR=:9003 ./durable &
//	curl -fs --retry 5 --retry-all-errors -X PUT -d hello localhost:8080/kv/greeting
//	curl -fs --retry 5 --retry-all-errors localhost:8082/kv/greeting
//	curl -fs --retry 5 --retry-all-errors 'localhost:8081/kv?prefix=g'
//
// A list has up to 1,000 keys. The parameter after continues it. To back up the keys, use kvctl backup.
//
// On other addresses, set JOIN_ADDR to the HTTP addresses of all nodes, also on node-1.
//
// An acknowledged PUT or DELETE survives a crash of all nodes. After status 503, it may or may not
// have taken effect, so retry it.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
)

func main() {
	id := os.Getenv("NODE_ID")
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID:    id,
		HTTPAddr:  os.Getenv("HTTP_ADDR"),
		RaftAddr:  os.Getenv("RAFT_ADDR"),
		JoinAddr:  cmp.Or(os.Getenv("JOIN_ADDR"), "localhost:8080,localhost:8081,localhost:8082"),
		Bootstrap: id == "node-1", // only if no node of JoinAddr has a cluster
		DataDir:   "data-" + id,
	})
	if err != nil {
		log.Fatal(err)
	}
	db, err := boltstorage.OpenDB(ck)
	if err != nil {
		log.Fatal(err)
	}
	serve(ck, db)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := clusterkit.Run(ctx, ck); err != nil {
		log.Fatal(err)
	}
}

// pageSize limits the keys of one list.
const pageSize = 1000

// serve adds the routes to a node.
func serve(ck *clusterkit.ClusterKit, db *clusterkit.DB) {
	ck.HandleFunc("GET /kv/{key}", func(w http.ResponseWriter, r *http.Request) {
		item, found, err := db.Read(r.Context(), r.PathValue("key"))
		switch {
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		case !found:
			http.NotFound(w, r)
		default:
			w.Header().Set("Content-Type", "application/octet-stream")
			_, _ = w.Write(item.Value)
		}
	})
	ck.HandleFunc("GET /kv", func(w http.ResponseWriter, r *http.Request) {
		keys := []string{}
		page := clusterkit.Range{Prefix: r.FormValue("prefix"), After: r.FormValue("after"), Limit: pageSize}
		for item, err := range db.Scan(r.Context(), page) {
			if err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
				return
			}
			keys = append(keys, item.Key)
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(keys)
	})
	write := func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
		if err != nil {
			http.Error(w, "cannot read a value of up to 1 MiB: "+err.Error(), http.StatusBadRequest)
			return
		}
		item := clusterkit.Item{Key: r.PathValue("key"), Value: value, Deleted: r.Method == http.MethodDelete}
		if err := db.Write(r.Context(), item); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
	ck.HandleFunc("PUT /kv/{key}", write)
	ck.HandleFunc("DELETE /kv/{key}", write)
}
