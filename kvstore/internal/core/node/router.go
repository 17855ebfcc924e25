package node

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/stream"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// Request holds the key and the routing options of one client request.
type Request struct {
	Key      []byte
	Database int
	// NoForward returns an error instead of forwarding the request to another
	// node.
	NoForward bool
	// Rights are nil if the client may do everything.
	Rights command.Rights
}

// Router executes a request for any key, on any node. If this node is not the
// primary of the key, the router forwards the request to the primary. During a
// failover it waits for the new primary, up to a timeout. All methods may be
// called concurrently. Their errors are those of package api.
type Router struct {
	node *Node
	// streams carry requests to other primaries, and forward everything else.
	streams stream.Pool
	forward forwarder
	// verifying has one slot, because a verification reads all data of a partition.
	verifying chan struct{}
	scanner   scan.Scanner
	watcher   *watch.Watcher
	host      Host
	// started is closed when requests no longer wait for the node's first map.
	started    chan struct{}
	background sync.WaitGroup
}

// NewRouter returns the router of a node.
func NewRouter(n *Node) *Router {
	rt := &Router{node: n, forward: forwarder{n.NewClient()}, watcher: watch.New(n), verifying: make(chan struct{}, 1)}
	rt.scanner = scan.Scanner{Node: n, Kept: &n.scans, Ask: rt.Ask}
	rt.host.open(rt)
	rt.streams.Dial, rt.streams.Header = n.dial, http.Header{api.HeaderNoForward: {"1"}}
	rt.streams.MinPause, rt.streams.MaxPause = 10*time.Millisecond, 50*time.Millisecond
	rt.started = make(chan struct{})
	rt.background.Go(func() { rt.followStart(rt.host.running) })
	rt.background.Go(func() { rt.recoverTransactions(rt.host.running) })
	return rt
}

// Close closes idle connections to other nodes. All requests must have ended.
func (rt *Router) Close() {
	rt.EndWatches()
	rt.host.close()
	rt.background.Wait()
	rt.streams.Close()
	rt.forward.client.Close()
}

// Get returns the value of a key, or [api.ErrNotFound]. The read is linearizable.
func (rt *Router) Get(ctx context.Context, req Request) (api.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, engine.RouteTimeout)
	defer cancel()
	results, err := rt.Execute(ctx, req, api.Batch{Commands: []api.Command{{Op: api.OpGet, Key: req.Key}}})
	if err != nil {
		return api.Result{}, err
	}
	if !results[0].Found {
		return api.Result{}, api.ErrNotFound
	}
	return results[0], nil
}

// Execute is [Router.Do] for a batch. req.Key is ignored.
func (rt *Router) Execute(ctx context.Context, req Request, b api.Batch) ([]api.Result, error) {
	by := req.caller(ctx)
	defer by.Task.Close()
	replies, err := rt.Do(by, message.FromBatch(b))
	if err != nil {
		return nil, err
	}
	return message.Results(replies), nil
}

// caller returns the caller for a request that has a goroutine of its own.
func (req Request) caller(ctx context.Context) *Caller {
	by := &Caller{Context: ctx, Task: task.New(), Rights: req.Rights, Database: req.Database}
	if req.NoForward {
		by.Elsewhere, by.Forwarded = Refuse, true
	}
	return by
}

// Partition returns the partition of a key.
func (rt *Router) Partition(key []byte) (int, error) {
	part, err := rt.node.cluster.PartitionIndex(key)
	if err != nil {
		return 0, ErrNoMap(rt.node.cluster)
	}
	return part, nil
}

// notPrimary returns the error of a request that must not be forwarded.
func notPrimary(primary *clusterkit.Node) error {
	return api.ErrNotPrimary.With("primary", primary.ID).With("address", primary.IP)
}

// unavailable converts the error of a request that found no node in time.
func unavailable(err error) error { return api.Errorf(api.CodeUnavailable, "%v", err) }
