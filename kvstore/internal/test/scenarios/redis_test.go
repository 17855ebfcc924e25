package scenarios

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// clusterClient is like [kvtest.Cluster.RedisCluster], but begins at the ports for plain clients.
func (w *world) clusterClient() *redis.ClusterClient {
	o := redis.ClusterOptions{
		Dialer:                     w.Dial,
		ClusterStateReloadInterval: time.Second,
		// After as many failed dials, go-redis repeats the last error for a second, even if the node is back.
		PoolSize: 1000,
		// Otherwise go-redis asks the real DNS for the names of the nodes.
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	}
	for _, id := range w.IDs() {
		o.Addrs = append(o.Addrs, kvtest.RedisAddr(id))
	}
	cl := redis.NewClusterClient(&o)
	w.t.Cleanup(func() {
		must(w.t, "close", cl.Close())
		<-time.After(time.Second) // a goroutine of go-redis sleeps after each reload
	})
	return cl
}

func wantResult[T comparable](t *testing.T, what string, want T) func(T, error) {
	t.Helper()
	return func(got T, err error) {
		t.Helper()
		if err != nil || got != want {
			t.Errorf("%s: %v, %v, want %v", what, got, err, want)
		}
	}
}

// A standard Redis client finds every key, before and after a primary has died.
func TestRedisClient(t *testing.T) {
	t.Parallel()
	run(t, kvtest.Config{}, func(t *testing.T, w *world) {
		ctx, cl := t.Context(), w.clusterClient()
		redisCommands(t, cl)

		pipe := cl.Pipeline()
		for i := range spreadKeys {
			pipe.Set(ctx, strconv.Itoa(i), "old", 0)
			pipe.Get(ctx, strconv.Itoa(i))
		}
		commands, err := pipe.Exec(ctx)
		must(t, "pipeline", err)
		for i := range spreadKeys {
			wantResult(t, "a read after its write", "old")(commands[2*i+1].(*redis.StringCmd).Result())
		}

		victim := w.WaitPrimary("0")
		w.Kill(victim)
		for i := range spreadKeys {
			key := strconv.Itoa(i)
			await.NoError(t, "set "+key, func() error { return cl.Set(ctx, key, "new", 0).Err() })
			await.NoError(t, "get "+key, func() error {
				got, err := cl.Get(ctx, key).Result()
				if err == nil && got != "new" {
					t.Errorf("get %s: %q after a set was acknowledged", key, got)
				}
				return err
			})
		}
		w.Restart(victim)
		w.settle() // during a hand-over, the client may get more MOVED answers than it follows
		for i := range spreadKeys {
			wantResult(t, "get", "new")(cl.Get(ctx, strconv.Itoa(i)).Result())
		}
	})
}

func redisCommands(t *testing.T, cl *redis.ClusterClient) {
	ctx := t.Context()
	wantResult(t, "set", "OK")(cl.Set(ctx, "k", "1", time.Hour).Result())
	wantResult(t, "setnx", false)(cl.SetNX(ctx, "k", "2", 0).Result())
	wantResult(t, "incr", int64(42))(cl.IncrBy(ctx, "k", 41).Result())
	wantResult(t, "append", int64(3))(cl.Append(ctx, "k", "!").Result())
	wantResult(t, "getset", "42!")(cl.SetArgs(ctx, "k", "x", redis.SetArgs{Get: true}).Result())
	wantResult(t, "persist", false)(cl.Persist(ctx, "k").Result())
	wantResult(t, "expire", true)(cl.PExpire(ctx, "k", time.Minute).Result())
	if ttl, err := cl.PTTL(ctx, "k").Result(); err != nil || ttl <= 0 || ttl > time.Minute {
		t.Errorf("pttl: %v, %v", ttl, err)
	}
	wantResult(t, "getdel", "x")(cl.GetDel(ctx, "k").Result())
	if _, err := cl.Get(ctx, "k").Result(); !errors.Is(err, redis.Nil) {
		t.Errorf("get of a deleted key: %v", err)
	}
	wantResult(t, "mset", "OK")(cl.MSet(ctx, "{tag}1", "x", "{tag}2", "y").Result())
	all, err := cl.MGet(ctx, "{tag}1", "{tag}2", "{tag}3").Result()
	if err != nil || fmt.Sprint(all) != "[x y <nil>]" {
		t.Errorf("mget: %v, %v", all, err)
	}
	wantResult(t, "exists", int64(2))(cl.Exists(ctx, "{tag}1", "{tag}2", "{tag}3").Result())
	wantResult(t, "del", int64(2))(cl.Del(ctx, "{tag}1", "{tag}2").Result())

	commands, err := cl.TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.Set(ctx, "{tag}n", 1, 0)
		p.Incr(ctx, "{tag}n")
		p.Get(ctx, "{tag}n")
		return nil
	})
	must(t, "transaction", err)
	wantResult(t, "get in the transaction", "2")(commands[2].(*redis.StringCmd).Result())

	wantResult(t, "keyslot", int64(clusterkit.Slot("{tag}n")))(cl.ClusterKeySlot(ctx, "{tag}n").Result())
	if info, err := cl.ClusterInfo(ctx).Result(); err != nil || !strings.Contains(info, "cluster_state:ok") {
		t.Errorf("cluster info: %v, %v", info, err)
	}
	shards, err := cl.ClusterShards(ctx).Result()
	if err != nil || len(shards) != 3 || len(shards[0].Nodes) != 1 || shards[0].Nodes[0].Health != "online" {
		t.Errorf("cluster shards: %v, %v", shards, err)
	}
	if nodes, err := cl.ClusterNodes(ctx).Result(); err != nil || strings.Count(nodes, "\n") != 3 {
		t.Errorf("cluster nodes: %v, %v", nodes, err)
	}
}

func TestBitOperationsOnTheLargestValues(t *testing.T) {
	need.Time(t)
	run(t, partitions(4), func(t *testing.T, w *world) {
		const lastBit = 8*api.MaxLargeValueBytes - 1
		ctx := t.Context()
		r := w.Redis("node-1")
		other := w.keyBeside("a")
		must(t, "SETBIT", r.SetBit(ctx, "a", lastBit, 1).Err())
		must(t, "SETBIT", r.SetBit(ctx, other, 7, 1).Err())
		wantResult(t, "BITOP", int64(api.MaxLargeValueBytes))(r.BitOpXor(ctx, other, "a", other).Result())
		wantResult(t, "BITCOUNT", int64(2))(r.BitCount(ctx, other, nil).Result())
		wantResult(t, "BITPOS", int64(lastBit))(r.BitPos(ctx, other, 1, 1).Result())
		wantResult(t, "MEMORY USAGE", int64(1+api.MaxLargeValueBytes))(r.MemoryUsage(ctx, "a").Result())
	})
}
