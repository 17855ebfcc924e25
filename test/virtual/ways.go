package virtual

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// way is one way into the store.
type way struct {
	name string
	target.Target
	// redis is set if the way reports values as their versions, which the other ways cannot use.
	redis bool
}

// ways is a store that sends each operation through a random way in.
type ways struct {
	mu  sync.Mutex
	all []way
	rng *rand.Rand
}

// maxConnections is more than the clients of the history need.
const maxConnections = 2 * recordedClients

func openWays(c *campaign) *ways {
	w := &ways{rng: c.newRNG()}
	open := func(name, protocol string, addressOf func(string) string, o target.Options) {
		o.Timeout = requestWithin
		w.all = append(w.all, openWay(c, name, protocol, addressOf, o))
	}
	open("the Go client", target.Client, kvtest.HTTPAddr, target.Options{RequestIDs: client.OnNoWrite})
	open("the Go client with request IDs", target.Client, kvtest.HTTPAddr, target.Options{RequestIDs: client.OnAllWrites})
	open("HTTP", target.HTTP, kvtest.HTTPAddr, target.Options{})
	open("Redis", target.RESP, kvtest.RedisAddr, target.Options{})
	open("Redis scripts", target.RESP, kvtest.RedisAddr, target.Options{Scripts: true})
	open("Redis Cluster", target.RESPCluster, kvtest.RedisClusterAddr, target.Options{})
	w.all = append(w.all, way{name: "an embedded client", Target: &embedded{fleet: c.fleet, rng: c.newRNG()}})
	return w
}

func openWay(c *campaign, name, protocol string, addressOf func(string) string, o target.Options) way {
	o.Endpoints = c.endpoints(addressOf)
	o.Connections = maxConnections
	o.Login = c.login
	o.Dial = c.dial
	store, err := target.Open(c.t.Context(), protocol, o)
	if err != nil {
		c.t.Fatalf("open %s: %v", name, err)
	}
	c.t.Cleanup(func() { _ = store.Close() }) // the nodes may have closed its connections
	isRedis := protocol == target.RESP || protocol == target.RESPCluster
	return way{name, store, isRedis}
}

// openWitnesses returns a store for each node, with the ways in that a client can send there.
func openWitnesses(c *campaign) []target.Target {
	quick := target.Options{Timeout: check.WitnessTimeout}
	scripts := target.Options{Timeout: check.WitnessTimeout, Scripts: true}
	toAll := []way{
		openWay(c, "HTTP", target.HTTP, kvtest.HTTPAddr, quick),
		openWay(c, "Redis", target.RESP, kvtest.RedisAddr, quick),
		openWay(c, "Redis scripts", target.RESP, kvtest.RedisAddr, scripts),
	}
	var witnesses []target.Target
	for i := range c.allIDs() {
		toOne := &ways{rng: c.newRNG()}
		for _, w := range toAll {
			toOne.all = append(toOne.all, way{w.name, target.EachNode(w.Target)[i], w.redis})
		}
		witnesses = append(witnesses, toOne)
	}
	return witnesses
}

func (*ways) Supports(kind target.Kind) bool { return kind != target.Scan }

func (*ways) Close() error { return nil }

func (w *ways) Do(ctx context.Context, op target.Op) (target.Result, error) {
	through := w.choose(op)
	result, err := through.Do(ctx, op)
	if err != nil {
		return result, fmt.Errorf("through %s: %w", through.name, err)
	}
	if through.redis {
		dropVersions(&result)
	}
	return result, nil
}

func (w *ways) choose(op target.Op) way {
	w.mu.Lock()
	defer w.mu.Unlock()
	var fit []way
	for _, candidate := range w.all {
		if candidate.Supports(op.Kind) {
			fit = append(fit, candidate)
		}
	}
	return oneOf(w.rng, fit...)
}

// useOnly sends all further operations through one client.
func (w *ways) useOnly(kv *client.Client) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = []way{{name: "an embedded client", Target: target.OfClient(kv, requestWithin)}}
}

func dropVersions(r *target.Result) {
	r.Version = ""
	for i := range r.Results {
		dropVersions(&r.Results[i])
	}
}

// embedded is a store that uses the clients inside the nodes, at random.
type embedded struct {
	fleet *fleet

	mu  sync.Mutex
	rng *rand.Rand
}

func (*embedded) Supports(kind target.Kind) bool { return kind != target.Scan }

func (*embedded) Close() error { return nil }

func (e *embedded) Do(ctx context.Context, op target.Op) (target.Result, error) {
	e.mu.Lock()
	p := e.fleet.anyProcess(e.rng)
	e.mu.Unlock()
	if p == nil {
		return target.Result{}, &target.FailedError{Err: errors.New("no node runs")}
	}
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	return target.OfClient(p.store.Client(), requestWithin).Do(ctx, op)
}
