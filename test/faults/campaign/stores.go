package campaign

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// open returns the cluster as a store with a protocol of package target.
func open(ctx context.Context, c Cluster, protocol string, ids client.RequestIDs) (target.Target, error) {
	return target.Open(ctx, protocol, target.Options{Endpoints: endpointsFor(c, protocol), Timeout: operationWithin, RequestIDs: ids})
}

func endpointsFor(c Cluster, protocol string) []string {
	if isRedis(protocol) {
		return c.RedisEndpoints()
	}
	return c.Endpoints()
}

func isRedis(protocol string) bool { return protocol == target.RESP || protocol == target.RESPCluster }

// openWitnesses returns the store for [check.LoadConfig.Witnesses], beside a load with a protocol.
func openWitnesses(ctx context.Context, c Cluster, protocol string) (target.Target, error) {
	plain := target.HTTP
	if isRedis(protocol) {
		plain = target.RESP
	}
	return target.Open(ctx, plain, target.Options{Endpoints: endpointsFor(c, plain), Timeout: check.WitnessTimeout})
}

// openRecorded returns the store for the recorded load. With the Go client, half of the
// operations use HTTP. The Go client avoids a node that is cut off, but HTTP keeps
// asking it, and would see its stale values. The other half is divided between a client
// that sends request IDs with all writes, and one that sends none.
func openRecorded(ctx context.Context, c Cluster, protocol string) (target.Target, error) {
	if protocol != target.Client {
		return open(ctx, c, protocol, client.OnNoWrite)
	}
	var all oneOf
	for _, way := range []struct {
		protocol string
		ids      client.RequestIDs
	}{{target.Client, client.OnAllWrites}, {target.Client, client.OnNoWrite}, {protocol: target.HTTP}, {protocol: target.HTTP}} {
		store, err := open(ctx, c, way.protocol, way.ids)
		if err != nil {
			return nil, errors.Join(err, all.Close())
		}
		all = append(all, store)
	}
	return all, nil
}

// oneOf sends each operation to one of several targets of the same store, at random.
type oneOf []target.Target

func (o oneOf) Do(ctx context.Context, op target.Op) (target.Result, error) {
	return o[rand.IntN(len(o))].Do(ctx, op)
}

func (o oneOf) Supports(k target.Kind) bool {
	return !slices.ContainsFunc(o, func(t target.Target) bool { return !t.Supports(k) })
}

func (o oneOf) Close() error {
	var errs []error
	for _, t := range o {
		errs = append(errs, t.Close())
	}
	return errors.Join(errs...)
}
