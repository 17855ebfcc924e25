// Command dated is a node of package replicated. GET /once/ID answers with the time at which the
// request with this ID was executed. It has the settings of examples/cache.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/replicated"
)

type dated struct{}

func (dated) Apply(c replicated.Command) ([]byte, error) { return c.Time.MarshalText() }
func (dated) Snapshot(io.Writer) error                   { return nil }
func (dated) Restore(io.Reader) error                    { return nil }

func main() {
	id, join := os.Getenv("NODE_ID"), os.Getenv("JOIN_ADDR")
	control := clusterkit.Options{NodeID: id, DataDir: id, HTTPAddr: os.Getenv("HTTP_ADDR"), RaftAddr: os.Getenv("RAFT_ADDR"), JoinAddr: join, Bootstrap: id == "node-1"}
	store, err := replicated.Open(control, func() dated { return dated{} }, replicated.Options{})
	if err != nil {
		log.Fatal(err)
	}
	store.HandleFunc("GET /once/{id}", func(w http.ResponseWriter, r *http.Request) {
		at, err := store.UpdateOnce(r.Context(), r.PathValue("id"), nil, r.PathValue("id"))
		replicated.WriteHTTP(w, at, err)
	})
	// Tests also build this file against release 0.1.0, which has no Warnings.
	if s, ok := any(store).(interface{ Warnings() []string }); ok {
		store.HandleFunc("GET /warnings", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, s.Warnings()) })
	}
	log.Fatal(store.Run(context.Background()))
}
