package node

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status/history"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
)

// This file connects the node with the packages that read many keys.

// ID returns the ID of this node.
func (n *Node) ID() string { return n.id }

// Logger returns the logger of the node.
func (n *Node) Logger() *slog.Logger { return n.log }

// Map returns the cluster map, or nil if the node has none yet.
func (n *Node) Map() *clusterkit.Map { return n.cluster.Map() }

// Clock reads the clock by which values expire.
func (n *Node) Clock() uint64 { return n.clock.Now() }

// NextCommit implements [watch.Node].
func (n *Node) NextCommit() <-chan struct{} { return n.committed.Next() }

// Source implements [watch.Node].
func (n *Node) Source() *watch.Source { return &n.changes }

// ErrNoMap returns the error for a request that arrives while the node has no map.
func ErrNoMap(c Cluster) error {
	if err := c.CheckMajority(); err != nil {
		return api.Errorf(api.CodeUnavailable, "this node has no cluster map yet: %v", err)
	}
	return api.Errorf(api.CodeUnavailable, "this node has no cluster map yet: retry, or use another node")
}

// PartitionOfPrefix implements [scan.Node]. Keys share a partition if the prefix has a {tag}.
func (n *Node) PartitionOfPrefix(prefix []byte) (int, error) {
	part, err := n.cluster.PartitionIndex(prefix)
	if err != nil {
		return 0, ErrNoMap(n.cluster)
	}
	if _, tag, _ := strings.Cut(string(prefix), "{"); strings.IndexByte(tag, '}') <= 0 || n.Map().Config.Hash != clusterkit.HashCRC16Slots {
		return -1, nil
	}
	return part, nil
}

// Handler serves the other nodes below [engine.Path].
func (n *Node) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+watch.Path, func(w http.ResponseWriter, r *http.Request) { watch.ServeChanges(n, w, r) })
	mux.Handle("GET "+history.Path, &n.history)
	mux.HandleFunc("GET "+scan.RunPath, func(w http.ResponseWriter, r *http.Request) { scan.ServeRun(n, w, r) })
	mux.Handle(engine.Path, n.Node.Handler())
	return mux
}

// Ask sends a GET request to another node, once, and returns the body of the answer. The error
// is an [engine.NotExecuted] if the request should be retried.
func (rt *Router) Ask(ctx context.Context, addr, path string) ([]byte, error) {
	body, err := rt.forward.do(ctx, http.MethodGet, addr, path, nil)
	return body, err
}

// Scan is [scan.Scanner.Scan], and counts the request.
func (rt *Router) Scan(ctx context.Context, req scan.Query) (_ api.ScanAnswer, err error) {
	defer func(start time.Time) { rt.node.observe("scan", req.Partition, req.NoForward, start, err) }(time.Now())
	return rt.scanner.Scan(ctx, req)
}

// Watch is [watch.Watcher.Watch].
func (rt *Router) Watch(ctx context.Context, req watch.Subscription, emit func(api.WatchEvent) error) error {
	return rt.watcher.Watch(ctx, req, emit)
}

// EndWatches ends all calls of [Router.Watch], now and in the future. Clients continue them
// on other nodes.
func (rt *Router) EndWatches() { rt.watcher.Close() }
