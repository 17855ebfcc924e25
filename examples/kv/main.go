// Command kv is a replicated key-value store in memory, built on NewDB. Every node takes every request.
//
//	go build ./examples/kv
//	NODE_ID=node-1 HTTP_ADDR=:8080 RAFT_ADDR=:9001 ./kv &
//	NODE_ID=node-2 HTTP_ADDR=:8081 RAFT_ADDR=:9002 ./kv &
//	NODE_ID=node-3 HTTP_ADDR=:8082 RAFT_ADDR=:9003 ./kv &
//	curl -fs --retry 5 --retry-all-errors -X PUT -d hello localhost:8080/kv/greeting
//	curl -fs --retry 5 --retry-all-errors localhost:8082/kv/greeting
//
// On other addresses, set JOIN_ADDR to the HTTP addresses of all nodes, also on node-1.
//
// An acknowledged PUT or DELETE survives as long as one in-sync replica of its partition does. In a
// rolling restart, wait for GET /readyz of each node. GET /stored counts a node's items by partition.
package main

import (
	"cmp"
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/skshohagmiah/clusterkit"
)

func main() {
	id := os.Getenv("NODE_ID")
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID:        id,
		HTTPAddr:      os.Getenv("HTTP_ADDR"),
		RaftAddr:      os.Getenv("RAFT_ADDR"),
		JoinAddr:      cmp.Or(os.Getenv("JOIN_ADDR"), "localhost:8080,localhost:8081,localhost:8082"),
		Bootstrap:     id == "node-1", // only if no node of JoinAddr has a cluster
		DataDir:       "data-" + id,
		VolatileStore: true, // the values end with the process
	})
	if err != nil {
		log.Fatal(err)
	}
	serveStore(ck)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := clusterkit.Run(ctx, ck); err != nil {
		log.Fatal(err)
	}
}
