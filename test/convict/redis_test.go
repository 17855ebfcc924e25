//go:build convict

package convict

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// redisServers is a Redis Cluster, or a single server.
type redisServers struct {
	servers []*realserver.Redis
	// clustered is true if the servers form a cluster.
	clustered bool
	// act injects a fault into a primary.
	act redisAct
}

type redisAct func(ctx context.Context, primary *realserver.Redis) error

const (
	// redisNodes is the number of servers in a cluster.
	redisNodes = 6
	// standstill is longer than the time until a replica becomes the primary.
	standstill = 5 * time.Second
	// undisturbed is the time under load before and after a fault.
	undisturbed = time.Second
	opTimeout   = 3 * time.Second
)

// startRedis starts servers with the default settings, except for a shorter cluster-node-timeout.
func startRedis(t *testing.T, nodes int, act redisAct) *redisServers {
	c := &redisServers{clustered: nodes > 1, act: act}
	for range nodes {
		var settings []string
		if c.clustered {
			settings = append(realserver.ClusterSettings(t), "--cluster-node-timeout", "1500")
		}
		c.servers = append(c.servers, realserver.StartWithSnapshots(t, settings...))
	}
	if c.clustered {
		args := slices.Concat([]string{"--cluster", "create"}, c.redisAddrs(), []string{"--cluster-replicas", "1", "--cluster-yes"})
		if out, err := exec.CommandContext(t.Context(), need.Program(t, "redis-cli"), args...).CombinedOutput(); err != nil {
			t.Fatalf("redis-cli --cluster create: %v\n%s", err, out)
		}
	}
	if err := c.heal(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c
}

// ask connects to a server and returns the result of question.
func (c *redisServers) ask(ctx context.Context, server *realserver.Redis, question func(*redis.Client) bool) bool {
	redis.SetLogger(silent{}) // errors are expected while nodes are down
	cl := redis.NewClient(&redis.Options{Addr: server.Addr, MaxRetries: -1, ReadTimeout: time.Second, Protocol: 2, DisableIdentity: true})
	defer func() { _ = cl.Close() }()
	return ctx.Err() == nil && question(cl)
}

// eventually waits until question returns true for all nodes.
func (c *redisServers) eventually(ctx context.Context, question func(*redis.Client) bool) error {
	for _, server := range c.servers {
		for !c.ask(ctx, server, question) {
			if err := sleep.ForCause(ctx, 100*time.Millisecond); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *redisServers) redisAddrs() []string {
	var addrs []string
	for _, server := range c.servers {
		addrs = append(addrs, server.Addr)
	}
	return addrs
}

func (c *redisServers) open(ctx context.Context) (target.Target, error) {
	protocol := target.RESP
	if c.clustered {
		protocol = target.RESPCluster
	}
	return target.Open(ctx, protocol, target.Options{Endpoints: c.redisAddrs(), Timeout: standstill + opTimeout})
}

func (c *redisServers) hurt(ctx context.Context) error {
	if err := sleep.ForCause(ctx, undisturbed); err != nil {
		return err
	}
	for _, server := range c.servers {
		if c.ask(ctx, server, func(r *redis.Client) bool { return strings.Contains(r.Info(ctx, "replication").Val(), "role:master") }) {
			return errors.Join(c.act(ctx, server), sleep.ForCause(ctx, undisturbed))
		}
	}
	return errors.New("no Redis server is a primary")
}

func spareRedis(context.Context, *realserver.Redis) error { return nil }

func restartRedis(_ context.Context, primary *realserver.Redis) error {
	primary.Restart()
	return nil
}

func pauseRedis(ctx context.Context, primary *realserver.Redis) error {
	if err := primary.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	return errors.Join(sleep.ForCause(ctx, standstill), primary.Signal(syscall.SIGCONT))
}

func (c *redisServers) heal(ctx context.Context) error {
	return c.eventually(ctx, func(r *redis.Client) bool {
		if !c.clustered {
			return r.Ping(ctx).Err() == nil
		}
		cluster, replication := r.ClusterInfo(ctx).Val(), r.Info(ctx, "replication").Val()
		return strings.Contains(cluster, "cluster_state:ok") && strings.Contains(cluster, "cluster_known_nodes:6") &&
			(strings.Contains(replication, "connected_slaves:1") || strings.Contains(replication, "master_link_status:up"))
	})
}

type silent struct{}

func (silent) Printf(context.Context, string, ...any) {}

// underLoad injects the fault and ends it, while load runs.
func (c *redisServers) underLoad(t *testing.T, ctx context.Context, load func(context.Context)) {
	loading, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { load(loading) })
	must(t, "inject the fault", c.hurt(ctx))
	must(t, "recover", c.heal(ctx))
}

// historyRound records the workloads of the load tester through a fault, and checks their history.
func (c *redisServers) historyRound(t *testing.T, round int) *check.Verdict {
	ctx, cancel := context.WithTimeout(t.Context(), roundTimeout)
	defer cancel()
	store, err := c.open(ctx)
	must(t, "connect", err)
	defer store.Close()
	var lines bytes.Buffer
	recorder := check.NewRecorder(&lines)
	cfg := check.Defaults(store, fmt.Sprint("round-", round))
	cfg.Clients = 5 * len(cfg.Workloads)
	cfg.Keys = 4
	cfg.Think = 2 * time.Millisecond
	cfg.Seed = uint64(round)
	cfg.Witnesses = target.EachNode(store)
	load, err := check.NewLoad(cfg, store, recorder)
	must(t, "prepare the load", err)
	c.underLoad(t, ctx, load.Run)
	unread := load.ReadBack(ctx)
	must(t, "record", recorder.Close())
	ops, err := check.ReadHistory(&lines)
	must(t, "read the history", err)
	v, err := check.History(ops, check.Options{})
	must(t, "check the history", err)
	v.AddUnread(unread)
	return v
}

// queueRound runs producers and consumers through a fault, and accounts for each job.
func (c *redisServers) queueRound(t *testing.T, round int) *check.Verdict {
	ctx, cancel := context.WithTimeout(t.Context(), roundTimeout)
	defer cancel()
	nodes := workload.NewJobNodes(c.redisAddrs)
	defer nodes.Close()
	load := workload.NewJobs(fmt.Sprintf("round-%d/", round), nodes.Clients)
	c.underLoad(t, ctx, func(loading context.Context) { load.Run(loading, uint64(round), 2*time.Millisecond) })
	result := load.Finish(ctx)
	v := &check.Verdict{OK: result.Acknowledged + result.Taken}
	v.Add(result.Findings...)
	return v
}
