package campaign

import (
	"context"
	"errors"
	"math/rand/v2"

	"github.com/skshohagmiah/clusterkit/loadtest/internal/target"
)

// open returns the cluster as a store with a protocol of package target.
func open(ctx context.Context, c Cluster, protocol string) (target.Target, error) {
	endpoints := c.Endpoints()
	if protocol == target.RESP || protocol == target.RESPCluster {
		endpoints = c.RedisEndpoints()
	}
	return target.Open(ctx, protocol, target.Options{Endpoints: endpoints, Timeout: operationWithin})
}

// openRecorded returns the store for the recorded load. With the Go client, half of the
// operations use HTTP. The Go client avoids a node that is cut off, but HTTP keeps
// asking it, and would see its stale values.
func openRecorded(ctx context.Context, c Cluster, protocol string) (target.Target, error) {
	store, err := open(ctx, c, protocol)
	if err != nil || protocol != target.Client {
		return store, err
	}
	overHTTP, err := open(ctx, c, target.HTTP)
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return either{store, overHTTP}, nil
}

// either sends each operation to one of two targets of the same store, at random.
type either [2]target.Target

func (e either) Do(ctx context.Context, op target.Op) (target.Result, error) {
	return e[rand.IntN(len(e))].Do(ctx, op)
}

func (e either) Supports(k target.Kind) bool { return e[0].Supports(k) && e[1].Supports(k) }

func (e either) Close() error { return errors.Join(e[0].Close(), e[1].Close()) }
