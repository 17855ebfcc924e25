package node

import (
	"context"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/watch"
)

// Request holds the key and the routing options of one client request.
type Request struct {
	Key []byte
	// NoForward returns an error instead of forwarding the request to another
	// node.
	NoForward bool
}

// Router executes a request for any key, on any node. If this node is not the
// primary of the key, the router forwards the request to the primary. During a
// failover it waits for the new primary, up to a timeout. All methods may be
// called concurrently. Their errors are those of package api.
type Router struct {
	node    *Node
	forward forwarder
	// verifying has one slot, because a verification reads all data of a partition.
	verifying chan struct{}
	scanner   scan.Scanner
	watcher   *watch.Watcher
}

// NewRouter returns the router of a node.
func NewRouter(n *Node) *Router {
	rt := &Router{node: n, forward: forwarder{n.NewClient()}, watcher: watch.New(n), verifying: make(chan struct{}, 1)}
	rt.scanner = scan.Scanner{Node: n, Kept: &n.scans, Ask: rt.Ask}
	return rt
}

// Close closes idle connections to other nodes. All requests must have ended.
func (rt *Router) Close() {
	rt.EndWatches()
	rt.forward.client.Close()
}

// Get returns the value of a key. The read is linearizable.
func (rt *Router) Get(ctx context.Context, req Request) (v Value, err error) {
	part := -1
	defer func(start time.Time) { rt.node.observe("get", part, start, err) }(time.Now())
	ctx, cancel := context.WithTimeout(ctx, engine.RouteTimeout)
	defer cancel()
	if err := checkKey(req.Key); err != nil {
		return v, err
	}
	if part, err = rt.partition(req.Key); err != nil {
		return v, err
	}
	route := rt.node.Route(ctx, part)
	for route.Next() {
		switch {
		case route.Replica != nil:
			v, err = own(route.Replica).read(ctx, req.Key)
		case req.NoForward:
			err = notPrimary(route.Primary)
		default:
			v, err = rt.forward.get(ctx, route.Primary.IP, req.Key)
		}
		if !route.Again(err) {
			return v, err
		}
	}
	return v, unavailable(route.Err())
}

// Set writes the value of a key and returns the position of the write.
func (rt *Router) Set(ctx context.Context, req Request, value []byte) (partition.Position, error) {
	results, err := rt.Execute(ctx, req, api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: req.Key, Value: value}}})
	if err != nil {
		return partition.Position{}, err
	}
	return parseVersion(results[0].Version), nil
}

// Delete removes a key. Deleting an absent key is not an error.
func (rt *Router) Delete(ctx context.Context, req Request) error {
	_, err := rt.Execute(ctx, req, api.Batch{Commands: []api.Command{{Op: api.OpDelete, Key: req.Key}}})
	return err
}

// Execute executes a batch atomically. All its keys must be in the same
// partition. req.Key is ignored.
func (rt *Router) Execute(ctx context.Context, req Request, b api.Batch) (results []api.Result, err error) {
	part := -1
	defer func(start time.Time) { rt.node.observe(operation(b), part, start, err) }(time.Now())
	if err := command.Check(b); err != nil {
		return nil, err
	}
	if part, err = rt.partitionOf(b.Commands); err != nil {
		return nil, err
	}
	route := rt.node.Route(ctx, part)
	for route.Next() {
		switch {
		case route.Replica != nil:
			results, err = own(route.Replica).execute(ctx, b)
		case req.NoForward:
			err = notPrimary(route.Primary)
		default:
			results, err = rt.executeThere(ctx, &route, b)
		}
		if !route.Again(err) {
			return results, err
		}
	}
	return nil, unavailable(route.Err())
}

// executeThere forwards a batch to the primary on another node.
func (rt *Router) executeThere(ctx context.Context, to *engine.Route, b api.Batch) ([]api.Result, error) {
	ctx, done, err := rt.node.Forwarding(ctx, to.Partition)
	if err != nil {
		return nil, err
	}
	defer done()
	return rt.forward.execute(ctx, to.Primary.IP, b)
}

// partitionOf returns the partition of all keys. It returns an error if they are
// in several, because one primary has to execute the commands.
func (rt *Router) partitionOf(commands []api.Command) (int, error) {
	first := -1
	for i := range commands {
		part, err := rt.partition(commands[i].Key)
		if err != nil {
			return 0, err
		}
		if first < 0 {
			first = part
		} else if part != first {
			return 0, api.Errorf(api.CodeBadRequest, "commands: the keys %q and %q are in different partitions; use the same {tag} in all keys of a batch", commands[0].Key, commands[i].Key)
		}
	}
	return first, nil
}

func (rt *Router) partition(key []byte) (int, error) {
	part, err := rt.node.cluster.PartitionIndex(key)
	if err != nil {
		return 0, api.Errorf(api.CodeUnavailable, "this node has no cluster map yet: it has not joined, or most nodes are down")
	}
	return part, nil
}

// operation returns the label of the batch in the metrics.
func operation(b api.Batch) string {
	if len(b.Commands) != 1 {
		return "batch"
	}
	if o := b.Commands[0].Op; slices.Contains(command.Operations, o) {
		return string(o)
	}
	return "unknown"
}

// notPrimary returns the error of a request that must not be forwarded.
func notPrimary(primary *clusterkit.Node) error {
	return api.ErrNotPrimary.With("primary", primary.ID).With("address", primary.IP)
}

// unavailable converts the error of a request that found no node in time.
func unavailable(err error) error { return api.Errorf(api.CodeUnavailable, "%v", err) }

func checkKey(key []byte) error {
	switch {
	case len(key) == 0:
		return api.Errorf(api.CodeBadRequest, "key: must not be empty")
	case len(key) > api.MaxKeyBytes:
		return api.Errorf(api.CodeTooLarge, "key: %d bytes, at most %d are allowed", len(key), api.MaxKeyBytes)
	default:
		return nil
	}
}
