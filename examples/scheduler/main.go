// Command scheduler calls URLs at a fixed interval. It can run on any number of nodes.
// Exactly one node calls each URL, and another one takes over if that node dies.
//
//	go build ./examples/scheduler
//	./scheduler -id node-1 -http :8080 -raft :9001 http://localhost:3000/report http://localhost:3000/cleanup &
//	./scheduler -id node-2 -http :8081 -raft :9002 http://localhost:3000/report http://localhost:3000/cleanup &
//	./scheduler -id node-3 -http :8082 -raft :9003 http://localhost:3000/report http://localhost:3000/cleanup &
//
// Each call has a Fencing-Token header. If the called service rejects tokens lower than
// the highest one it has seen, it never accepts a late call from a replaced node.
package main

import (
	"context"
	"flag"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

func main() {
	clusterkit.RunCompanion()
	id := flag.String("id", "node-1", "this node's ID")
	httpAddr := flag.String("http", ":8080", "address of the HTTP API")
	raftAddr := flag.String("raft", ":9001", "address for the other nodes")
	join := flag.String("join", "localhost:8080,localhost:8081,localhost:8082", "HTTP addresses of all nodes")
	every := flag.Duration("every", time.Second, "how often each URL is called")
	flag.Parse()

	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID: *id, HTTPAddr: *httpAddr, RaftAddr: *raftAddr, JoinAddr: *join, DataDir: "data-" + *id,
		Bootstrap: *id == "node-1", // only if no node of JoinAddr has a cluster
		Companion: true,            // another node takes over at once if this process is killed
	})
	if err != nil {
		log.Fatal(err)
	}
	s := &scheduler{ck: ck, every: *every, urls: flag.Args()}
	ck.WhilePrimary(s.run)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := clusterkit.Run(ctx, ck); err != nil {
		log.Fatal(err)
	}
}

type scheduler struct {
	ck    *clusterkit.ClusterKit
	every time.Duration
	urls  []string
}

// run calls the URLs of one partition while this node is its primary.
func (s *scheduler) run(ctx context.Context, partition *clusterkit.Partition) {
	for tick := time.NewTicker(s.every); ctx.Err() == nil; {
		for _, url := range s.urls {
			if p, err := s.ck.GetPartition(url); err == nil && p.ID == partition.ID {
				s.call(ctx, url, partition.Epoch)
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

func (s *scheduler) call(ctx context.Context, url string, token uint64) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		log.Print(err)
		return
	}
	req.Header.Set("Fencing-Token", strconv.FormatUint(token, 10))
	req.Header.Set("User-Agent", "scheduler on "+s.ck.GetMyNodeID())
	client := http.Client{Timeout: 10 * time.Second}
	resp, err := client.Do(req)
	if err != nil {
		log.Print(err)
		return
	}
	resp.Body.Close()
}
