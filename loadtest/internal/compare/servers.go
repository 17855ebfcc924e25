package compare

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

const startWithin = time.Minute

// nodeCounts has the systems that have another number of nodes than three.
var nodeCounts = map[system]int{oneCopy: 1, fiveNodes: 5}

// servers are the running processes of a system.
type servers struct {
	// nodes is empty for Valkey and etcd.
	nodes []*localcluster.Node
	// etcd is nil for the other systems.
	etcd *localcluster.Etcd
	// accounts is empty unless a load transfers on these servers.
	accounts accounts
	// busyKeys is empty unless a load changes busy keys on these servers.
	busyKeys busyKeys
	// valueBytes is the size of the values on these servers.
	valueBytes int
	// endpoints are the addresses for the Go client.
	endpoints []string
	// redisAddr is the Redis port of the first node.
	redisAddr string
	login     identity.Login
	joinToken string
	// needsWait is true if a write is on three disks only after WAIT.
	needsWait bool
	// unsharded is true if the server at redisAddr has all keys, and knows no slots.
	unsharded bool
	// version is empty except for Valkey and Redis.
	version string
	pids    []int
	close   func()
}

// start starts the servers of a system, and waits until they are ready.
func start(ctx context.Context, sys system, o Options, dir string) (*servers, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, startWithin, fmt.Errorf("the start took longer than %v", startWithin))
	defer cancel()
	if sys.isValkey() {
		startValkey := localcluster.StartValkey
		if sys == singleValkey {
			startValkey = localcluster.StartSingleValkey
		}
		v, err := startValkey(ctx, o.Valkey, dir)
		if err != nil {
			return nil, err
		}
		return &servers{redisAddr: v.Addr(), needsWait: true, unsharded: sys == singleValkey, version: v.Version(), pids: v.PIDs(), close: v.Close}, nil
	}
	if sys == oneRedis {
		r, err := localcluster.StartRedis(ctx, o.Redis, dir)
		if err != nil {
			return nil, err
		}
		return &servers{redisAddr: r.Addr(), unsharded: true, version: r.Version(), pids: r.PIDs(), close: r.Close}, nil
	}
	if sys == etcd {
		e, err := localcluster.StartEtcd(ctx, o.Etcd, dir)
		if err != nil {
			return nil, err
		}
		return &servers{etcd: e, pids: e.PIDs(), close: e.Close}, nil
	}
	options := localcluster.Options{Binary: o.Binary, Dir: dir, Env: o.Env, Pprof: true}
	kind, isEarlier := sys.kind()
	if isEarlier {
		options.Binary = o.Earlier
	}
	options.Nodes = nodeCounts[kind]
	if kind == secured {
		options.JoinToken, options.Env = identity.NewToken(), slices.Concat(o.Env, []string{"ANONYMOUS=false"})
	}
	if o.place != nil {
		options.Place = o.place
		options.Pprof = false
		options.JoinToken = identity.NewToken() // required beyond loopback
		options.Env = slices.Concat(o.Env, []string{"ANONYMOUS=true"})
	}
	// The companions of a killed cluster would keep reporting that for seconds, and slow the next run down.
	options.Env = slices.Concat([]string{"COMPANION=false"}, options.Env)
	c, err := localcluster.Start(ctx, options)
	if err != nil {
		return nil, err
	}
	s := &servers{nodes: c.Nodes(), endpoints: c.Endpoints(), redisAddr: c.Nodes()[0].RESPAddr, joinToken: options.JoinToken, close: c.Close}
	for _, n := range s.nodes {
		s.pids = append(s.pids, n.PID())
	}
	if err = c.WaitEven(ctx); err == nil && kind == secured {
		s.login, err = c.CreateUser(ctx, "compare")
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return s, nil
}

func (s *servers) goClient(a access) (*client.Client, error) {
	cfg := client.Config{Endpoints: s.endpoints, Token: s.login.Token}
	if a == withoutIDs {
		cfg.RequestIDs = client.OnNoWrite
	}
	return client.New(cfg)
}

// storeBacklog makes all replicas store their recent writes, which a verification does before it reads.
func (s *servers) storeBacklog(ctx context.Context) error {
	if len(s.nodes) == 0 {
		return nil
	}
	c, err := client.New(client.Config{Endpoints: s.endpoints, JoinToken: s.joinToken, Timeout: answerWithin})
	if err != nil {
		return err
	}
	defer c.Close()
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	for _, p := range status.Partitions {
		if _, err := c.Verify(ctx, p.ID); err != nil {
			return err
		}
	}
	return nil
}

// routes says which server receives the commands for a key.
type routes struct {
	addrs []string
	// bySlot has an index of addrs for each slot. It is nil if there is one address.
	bySlot []uint8
}

// firstNode returns the routes of a plain client.
func (s *servers) firstNode() routes { return routes{addrs: []string{s.redisAddr}} }

// primaries returns the routes of a cluster client.
func (s *servers) primaries(ctx context.Context) (routes, error) {
	if s.unsharded {
		return s.firstNode(), nil
	}
	primaries, err := target.Primaries(ctx, target.Options{Endpoints: []string{s.redisAddr}, Login: s.login})
	if err != nil {
		return routes{}, err
	}
	var r routes
	for slot, addr := range primaries {
		if addr == "" {
			return routes{}, fmt.Errorf("slot %d has no primary", slot)
		}
		if !slices.Contains(r.addrs, addr) {
			r.addrs = append(r.addrs, addr)
		}
		r.bySlot = append(r.bySlot, uint8(slices.Index(r.addrs, addr)))
	}
	return r, nil
}

// dialPrimary connects to the primary of a key.
func (s *servers) dialPrimary(ctx context.Context, key string) (*conn, error) {
	r, err := s.primaries(ctx)
	if err != nil {
		return nil, err
	}
	return s.dial(ctx, r.addrs[r.of(key)])
}

// of returns the index of the address for a key.
func (r routes) of(key string) int {
	if r.bySlot == nil {
		return 0
	}
	return int(r.bySlot[clusterkit.Slot(key)])
}
