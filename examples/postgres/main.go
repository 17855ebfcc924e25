// Command postgres is a key-value store with one PostgreSQL database for each node. The library
// replicates and moves the rows, with the three functions in entries.go. It is a module of its own,
// so importers of clusterkit do not download its driver.
//
//	cd examples/postgres && go build
//	export PGHOST=/var/run/postgresql PGSSLMODE=disable
//	createdb node1; createdb node2; createdb node3
//	NODE_ID=node-1 HTTP_ADDR=localhost:8080 RAFT_ADDR=localhost:9001 DATABASE_URL=dbname=node1 ./postgres &
//	NODE_ID=node-2 HTTP_ADDR=localhost:8081 RAFT_ADDR=localhost:9002 DATABASE_URL=dbname=node2 ./postgres &
//	NODE_ID=node-3 HTTP_ADDR=localhost:8082 RAFT_ADDR=localhost:9003 DATABASE_URL=dbname=node3 ./postgres &
//	curl -fs --retry 5 --retry-all-errors -X PUT -d hello localhost:8080/kv/greeting
//	curl -fs --retry 5 --retry-all-errors localhost:8082/kv/greeting
//
// On other addresses, set JOIN_ADDR to the HTTP addresses of all nodes, also on node-1. The
// console is at /console/.
//
// If a database fails, the other nodes continue without it, and it catches up later. A deleted key
// keeps a row, which "DELETE FROM entries WHERE deleted" may remove at any time. A node whose
// database was restored from an older backup copies again from the others. If you edit the entries of a
// stopped node, also set the seal in the table owner to an empty text.
package main

import (
	"cmp"
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/console"
)

func main() {
	id := os.Getenv("NODE_ID")
	options := clusterkit.Options{
		NodeID:    id,
		HTTPAddr:  os.Getenv("HTTP_ADDR"),
		RaftAddr:  os.Getenv("RAFT_ADDR"),
		JoinAddr:  cmp.Or(os.Getenv("JOIN_ADDR"), "localhost:8080,localhost:8081,localhost:8082"),
		Bootstrap: id == "node-1", // only if no node of JoinAddr has a cluster
		DataDir:   "data-" + id,
	}
	if err := run(options, os.Getenv("DATABASE_URL")); err != nil {
		log.Fatal(err)
	}
}

func run(options clusterkit.Options, databaseURL string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ck, err := clusterkit.NewClusterKit(options)
	if err != nil {
		return err
	}
	db, err := openDatabase(ctx, databaseURL, ck.StoreID(), ck.Returning())
	if err != nil {
		return errors.Join(err, ck.Stop())
	}
	defer db.close()
	serveStore(ck, db)
	console.Register(ck, "/console/")
	return clusterkit.Run(ctx, ck)
}
