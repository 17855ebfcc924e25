package localcluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// TestMain runs a fake kvnode if NODE_ID is set, and the tests otherwise.
func TestMain(m *testing.M) {
	if os.Args[0] == companionCommand {
		<-time.After(10 * time.Minute) // unlike a real one, it does not end with its node
		os.Exit(0)
	}
	if id := os.Getenv("NODE_ID"); id != "" {
		if err := fakeNode(id); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// fakeNode serves the status of a healthy cluster. It counts its starts in a
// file in its data directory.
func fakeNode(id string) error {
	if os.Getenv("FAKE_BROKEN") == id {
		return errors.New("RAFT_ADDR: address already in use")
	}
	if program := os.Getenv("FAKE_COMPANION"); program != "" {
		if _, err := os.StartProcess(program, []string{companionCommand}, &os.ProcAttr{}); err != nil {
			return err
		}
	}
	dir := os.Getenv("DATA_DIR")
	counter := filepath.Join(dir, "starts")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	n, _ := starts(counter)
	if err := os.WriteFile(counter, fmt.Appendf(nil, "%d %d", n+1, os.Getpid()), 0o644); err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/livez", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/readyz", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/consensus/stats", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"servers": [{"id": "node-1", "voter": true}, {"id": "node-2", "voter": true}, {"id": "node-3", "voter": true}]}`)
	})
	var moving atomic.Int64 // each request ends one move
	moving.Store(3)
	mux.HandleFunc("/partitions/stats", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"moving": %d}`, max(0, moving.Add(-1)))
	})
	mux.HandleFunc("/cluster", func(w http.ResponseWriter, _ *http.Request) {
		var nodes []client.Node
		for i := range 3 {
			id := fmt.Sprintf("node-%d", i+1)
			n, alive := starts(filepath.Join(filepath.Dir(dir), id, "starts"))
			nodes = append(nodes, client.Node{ID: id, RaftID: id, Incarnation: n, Alive: alive})
		}
		json.NewEncoder(w).Encode(map[string]any{"leader": "node-1", "nodes": nodes, "config": map[string]int{"replication_factor": 3}})
	})
	mux.HandleFunc("/partitions", func(w http.ResponseWriter, _ *http.Request) {
		all := []client.Member{{Node: "node-1"}, {Node: "node-2"}, {Node: "node-3"}}
		json.NewEncoder(w).Encode(map[string]any{
			"partitions": []client.Partition{{ID: "partition-0", Primary: "node-1", Members: all, InSync: all}},
		})
	})
	mux.HandleFunc("/v1/partitions", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"partitions": []}`)
	})
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	l, err := net.Listen("tcp", os.Getenv("HTTP_ADDR"))
	if err != nil {
		return err
	}
	srv := &http.Server{Handler: mux}
	go func() { <-ctx.Done(); _ = srv.Close() }()
	if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// starts returns how often a node was started, and whether it is running.
func starts(counter string) (n uint64, alive bool) {
	var pid int
	b, _ := os.ReadFile(counter)
	_, _ = fmt.Sscan(string(b), &n, &pid)
	return n, pid != 0 && syscall.Kill(pid, 0) == nil
}
