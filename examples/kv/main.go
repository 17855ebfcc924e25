// Command kv is a key-value store in memory that does its own replication. It shows the
// lookups, Replicate and CopyPartitions. Every node takes every request.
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
// An acknowledged PUT or DELETE survives as long as one complete copy of its partition does. A write
// that has failed may be on some copies only, so the client must repeat it. A node deletes
// a partition that has moved away. GET /stored counts the items that a node has, by partition.
package main

import (
	"cmp"
	"errors"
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
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt, syscall.SIGTERM)
	if err := ck.Start(); err != nil {
		log.Fatal(err)
	}
	select {
	case <-interrupted:
	case <-ck.Done():
	}
	if err := errors.Join(ck.Err(), ck.Stop()); err != nil {
		log.Fatal(err)
	}
}
