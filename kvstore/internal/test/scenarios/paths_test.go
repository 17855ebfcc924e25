package scenarios

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func TestPathsOfRequests(t *testing.T) {
	run(t, kvtest.Config{}, func(t *testing.T, w *world) {
		listOnce(t, w)
		goesToPrimaries(t, w)
		keepsOrder(t, w)
	})
}

func (w *world) redisWithoutRetries(id string) *redis.Client {
	return w.RedisWith(redis.Options{Addr: kvtest.RedisAddr(id), MaxRetries: -1, ReadTimeout: requestTimeout})
}

// keyWithPrimary returns a key whose primary is the given node.
func keyWithPrimary(w *world, id string) string {
	w.t.Helper()
	for i := range spreadKeys {
		if key := fmt.Sprint("key-", i); w.WaitPrimary(key) == id {
			return key
		}
	}
	w.t.Fatalf("%s is the primary of no key", id)
	return ""
}

// listOnce lists the keys with both kinds of Redis clients.
func listOnce(t *testing.T, w *world) {
	ctx := t.Context()
	const keys = 100
	plain := w.redisWithoutRetries("node-2")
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
	must(t, "cluster client", w.RedisCluster().ForEachMaster(ctx, list))
	if listed.Load() != 2*keys || counted.Load() != 2*keys {
		t.Errorf("two clients list %d and count %d of %d keys", listed.Load(), counted.Load(), keys)
	}
}

// goesToPrimaries relies on this: a node also counts the operations that it forwards.
func goesToPrimaries(t *testing.T, w *world) {
	ctx := t.Context()
	cl, key := w.clientFrom(0), keyWithPrimary(w, "node-2")
	await.True(t, "reads do not pass the first endpoint", func() bool {
		before := w.Metric("node-1", "kvstore_requests_total")
		_, err := cl.Set(ctx, key, []byte("value")) // a key that is only read would become busy
		must(t, "set", err)
		for range 20 {
			_, err := cl.Get(ctx, key)
			must(t, "get", err)
		}
		return w.Metric("node-1", "kvstore_requests_total") == before
	})
}

// keepsOrder sets keys of many partitions to the number of the round, always in the same order. So an
// earlier key is never behind a later one: for a reader, and after the client's node has crashed.
func keepsOrder(t *testing.T, w *world) {
	ctx := t.Context()
	const keys, rounds = 24, 20
	w.delayAllLinks(time.Millisecond)
	key := func(i int) string { return fmt.Sprint("step ", i) }
	writer := w.redisWithoutRetries("node-1")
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
	reader := w.redisWithoutRetries("node-2")
	check := func() {
		later := acknowledged.Load()
		for i := keys - 1; i >= 0 && later > 0; i-- {
			var round int64
			await.NoError(t, "get", func() (err error) {
				round, err = reader.Get(ctx, key(i)).Int64()
				return err
			})
			if round < later {
				t.Errorf("%s is in round %d, but a later write was made in round %d", key(i), round, later)
			}
			later = round
		}
	}
	await.True(t, "the writer has made its rounds", func() bool {
		check()
		return acknowledged.Load() >= rounds
	})
	w.Kill("node-1")
	writing.Wait()
	check()
}
