// Command hook copies partitions with its own hook, HandlePartitionChange. It keeps sets of words in
// memory. A set only grows, so writes and copies may arrive in any order, and need no versions.
// For real data, use NewDB, as examples/kv does.
//
//	go build ./examples/hook
//	NODE_ID=node-1 HTTP_ADDR=:8080 RAFT_ADDR=:9001 ./hook &
//	NODE_ID=node-2 HTTP_ADDR=:8081 RAFT_ADDR=:9002 ./hook &
//	NODE_ID=node-3 HTTP_ADDR=:8082 RAFT_ADDR=:9003 ./hook &
//	curl -fs --retry 5 --retry-all-errors -X PUT localhost:8080/words/hello
//	curl -fs --retry 5 --retry-all-errors localhost:8082/words/hello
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
		VolatileStore: true, // the words end with the process
	})
	if err != nil {
		log.Fatal(err)
	}
	serveWords(ck)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := clusterkit.Run(ctx, ck); err != nil {
		log.Fatal(err)
	}
}
