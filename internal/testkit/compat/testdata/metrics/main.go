// Command metrics prints every metric that clusterkit, kvstore and replicated register. It
// must compile with each release since protocol 1. It writes to the working directory.
package main

import (
	"fmt"
	"log"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/replicated"
)

func main() {
	store, application := prometheus.NewRegistry(), prometheus.NewRegistry()
	control := options("store", store)
	control.HTTPAddr, control.ExternalHTTP = "127.0.0.1:8080", true // nothing listens there
	ck := must(clusterkit.NewClusterKit(control))
	must(kvstore.Open(ck, kvstore.Options{DataDir: "store", Anonymous: true, Registerer: store}))
	must(replicated.Open(options("application", application), func() replicated.StateMachine { return nil }, replicated.Options{}))

	descs := make(chan *prometheus.Desc)
	go func() {
		store.Describe(descs)
		application.Describe(descs)
		close(descs)
	}()
	for desc := range descs {
		fmt.Println(desc)
	}
}

func options(dir string, registry *prometheus.Registry) clusterkit.Options {
	return clusterkit.Options{
		NodeID: "node-1", HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0", DataDir: dir,
		Bootstrap: true, ManagedReplication: true, Registerer: registry,
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
