package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
)

func plainRedis(t *testing.T, o redis.Options) *redis.Client {
	t.Helper()
	o.MaxRetries, o.ReadTimeout = -1, 30*time.Second
	cl := redis.NewClient(&o)
	t.Cleanup(func() { must(t, "close", cl.Close()) })
	return cl
}

// checkRedis sends commands that every release has to each node, for keys of all partitions. So they
// pass between old and new programs in both directions.
func (d *deployment) checkRedis() {
	d.t.Helper()
	for _, n := range d.Nodes() {
		cl := redis.NewClient(&redis.Options{
			Addr: n.RESPAddr, Password: d.tokens.writer, TLSConfig: &tls.Config{InsecureSkipVerify: true},
			MaxRetries: -1, ReadTimeout: 30 * time.Second,
		})
		// Not at the end of the test: closing a TLS connection to a node that has ended can fail.
		defer func() { must(d.t, "close", cl.Close()) }()
		for i := range 12 {
			key := fmt.Sprintf("app/{%d}%d", i, rand.Uint64())
			var all []redis.Cmder
			untilExecuted(d.t, d.ctx, "a pipeline on "+n.ID, func() (err error) {
				all, err = cl.Pipelined(d.ctx, func(p redis.Pipeliner) error {
					for _, command := range [][]any{
						{"set", key, "1"}, {"incr", key}, {"incrbyfloat", key, "0.5"}, {"setrange", key, 0, "7"},
						{"append", key, "!"}, {"rename", key, key + "+"}, {"exists", key}, {"getdel", key + "+"},
					} {
						p.Do(d.ctx, command...)
					}
					return nil
				})
				return err
			})
			var got []any
			for _, answer := range all {
				got = append(got, answer.(*redis.Cmd).Val())
			}
			if want := "[OK 2 2.5 3 4 OK 0 7.5!]"; fmt.Sprint(got) != want {
				d.t.Fatalf("%s answers %v for %s, want %s", n.ID, got, key, want)
			}
		}
	}
}

func TestPathsOfRequests(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute)
	c := startCluster(t, ctx, 3)
	balanced(t, ctx, c)
	t.Run("both kinds of Redis clients list each key once", func(t *testing.T) { listOnce(t, ctx, c) })
	t.Run("the Go client goes to the primary", func(t *testing.T) { goesToPrimaries(t, ctx, c) })
	t.Run("a pipeline takes effect in order", func(t *testing.T) { keepsOrder(t, ctx, c) })
}

func listOnce(t *testing.T, ctx context.Context, c *localcluster.Cluster) {
	const keys = 100
	plain := plainRedis(t, redis.Options{Addr: c.Nodes()[1].RESPAddr})
	for i := range keys {
		must(t, "set", plain.Set(ctx, strconv.Itoa(i), "", 0).Err())
	}
	var listed, counted atomic.Int64
	list := func(ctx context.Context, cl *redis.Client) error {
		conn := cl.Conn() // it has never asked for the slots
		defer conn.Close()
		found, err := conn.Keys(ctx, "*").Result()
		listed.Add(int64(len(found)))
		counted.Add(conn.DBSize(ctx).Val())
		return err
	}
	must(t, "plain client", list(ctx, plain))
	must(t, "cluster client", redisOf(t, c).ForEachMaster(ctx, list))
	if listed.Load() != 2*keys || counted.Load() != 2*keys {
		t.Errorf("two clients list %d and count %d of %d keys", listed.Load(), counted.Load(), keys)
	}
}

// goesToPrimaries relies on this: a node also counts the operations that it forwards.
func goesToPrimaries(t *testing.T, ctx context.Context, c *localcluster.Cluster) {
	status, err := c.Status(ctx)
	must(t, "status", err)
	cl, key := clientOf(t, c, 0), keyOn(status, c.Nodes()[1].ID)
	_, err = cl.Set(ctx, key, []byte("value"))
	must(t, "set", err)
	until(t, ctx, "reads do not pass the first endpoint", func() bool {
		before := counted(t, ctx, c.Nodes()[0], "kvstore_requests_total")
		for range 20 {
			_, err := cl.Get(ctx, key)
			must(t, "get", err)
		}
		return counted(t, ctx, c.Nodes()[0], "kvstore_requests_total") == before
	})
}

// keepsOrder sets keys of many partitions to the number of the round, always in the same order. So an
// earlier key is never behind a later one: for a reader, and after the client's node has crashed.
func keepsOrder(t *testing.T, ctx context.Context, c *localcluster.Cluster) {
	const keys, rounds = 24, 50
	key := func(i int) string { return fmt.Sprint("step ", i) }
	writer := plainRedis(t, redis.Options{Addr: c.Nodes()[0].RESPAddr})
	var acknowledged atomic.Int64
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() {
		for round := int64(1); ctx.Err() == nil; round++ {
			if _, err := writer.Pipelined(ctx, func(p redis.Pipeliner) error {
				for i := range keys {
					p.Set(ctx, key(i), round, 0)
				}
				return nil
			}); err != nil {
				return
			}
			acknowledged.Store(round)
		}
	})
	reader := plainRedis(t, redis.Options{Addr: c.Nodes()[1].RESPAddr})
	check := func() {
		later := acknowledged.Load()
		for i := keys - 1; i >= 0 && later > 0; i-- {
			var round int64
			untilExecuted(t, ctx, "get", func() (err error) {
				round, err = reader.Get(ctx, key(i)).Int64()
				return err
			})
			if round < later {
				t.Errorf("%s is in round %d, but a later write was made in round %d", key(i), round, later)
			}
			later = round
		}
	}
	until(t, ctx, "the writer has made its rounds", func() bool {
		check()
		return acknowledged.Load() >= rounds
	})
	must(t, "kill", c.Kill9(ctx, 0))
	writing.Wait()
	check()
}
