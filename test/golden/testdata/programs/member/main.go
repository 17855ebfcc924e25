// Command member is an application of the library that every release can build. It takes
// the settings of kvnode. POST /set/KEY sets metadata, and GET /state shows what the node knows.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/skshohagmiah/clusterkit"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID: os.Getenv("NODE_ID"), HTTPAddr: os.Getenv("HTTP_ADDR"), RaftAddr: os.Getenv("RAFT_ADDR"), DataDir: os.Getenv("DATA_DIR"),
		JoinAddr: os.Getenv("JOIN_ADDR"), Bootstrap: os.Getenv("BOOTSTRAP") == "true", ExternalHTTP: true,
	})
	check(err)
	ck.OnPartitionChange(func(partition string, from, _ *clusterkit.Node) {
		if from == nil {
			log.Println(partition, "starts empty")
		}
	})
	http.Handle("/", ck.Handler())
	http.HandleFunc("POST /set/{key}", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, ck.SetMetadata(r.Context(), r.PathValue("key"), "set"))
	})
	http.HandleFunc("GET /state", func(w http.ResponseWriter, _ *http.Request) {
		m := ck.Map()
		fmt.Fprintln(w, m.ClusterUUID, m.Config.PartitionCount, len(m.Metadata), "entries", m.Metadata)
		for _, n := range m.Nodes {
			fmt.Fprintln(w, n.ID, n.RaftID, n.Store)
		}
	})
	check(ck.Start())
	go func() { check(http.ListenAndServe(os.Getenv("HTTP_ADDR"), nil)) }()
	select {
	case <-ctx.Done():
	case <-ck.Done():
		check(ck.Err())
	}
	check(ck.Stop())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
