package conformance_test

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestRedisClientsOnThreeNodes(t *testing.T) {
	need.Time(t)
	// The race detector leaves one thread, for the sake of bubbles. Three nodes on real time would
	// miss their deadlines on it. No bubble runs beside a test that is not parallel.
	threads := runtime.GOMAXPROCS(runtime.NumCPU())
	t.Cleanup(func() { runtime.GOMAXPROCS(threads) })
	nodes := testworld.StartThree(t, testworld.OnLoopback(t))
	plain := plainClients(nodes)
	for name, test := range map[string]func(*testing.T, []*redis.Client){
		"floats on a contended key": func(t *testing.T, _ []*redis.Client) { testContendedFloat(t, nodes) },
		"cursors on other nodes":    testCursorsOnOtherNodes,
		"each key once":             testEachKeyOnce,

		"scripts like those of Redis":       testScriptsLikeRedis,
		"scripts that fail write nothing":   testFailedScripts,
		"scripts with keys from a counter":  testKeysFromCounter,
		"scripts that a node does not know": testUnknownScripts,
		"scripts in a pipeline":             testPipelinedScripts,
		"scripts of cluster clients":        testClusterScripts,
	} {
		t.Run(name, func(t *testing.T) {
			must(t, plain[0].FlushAll(t.Context()).Err())
			test(t, plain)
		})
	}
}

func plainClients(nodes []*testworld.World) (plain []*redis.Client) {
	for _, w := range nodes {
		plain = append(plain, w.Redis(3))
	}
	return plain
}

var bulkRequests = map[string]func(*testing.T, []*redis.Client){
	"many keys of one tag":   func(t *testing.T, plain []*redis.Client) { testManyKeys(t, plain[0], "{tag}") },
	"many keys of all slots": func(t *testing.T, plain []*redis.Client) { testManyKeys(t, plain[0], "") },
	"large values":           testLargeValues,
	"a long transaction":     testLongTransaction,
}

// On a busy machine, the race detector makes these requests miss their deadlines. So it checks them
// on virtual time.
func TestBulkRequestsOnVirtualTime(t *testing.T) {
	need.Time(t)
	for name, test := range bulkRequests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, plainClients(testworld.StartThree(t))) })
		})
	}
}

func TestBulkRequestsOnRealTime(t *testing.T) {
	need.FullSpeed(t)
	plain := plainClients(testworld.StartThree(t, testworld.OnLoopback(t)))
	for name, test := range bulkRequests {
		t.Run(name, func(t *testing.T) {
			must(t, plain[0].FlushAll(t.Context()).Err())
			test(t, plain)
		})
	}
}

// numbered returns n keys in sorted order.
func numbered(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("%s%05d", prefix, i))
	}
	return keys
}

// setAll gives each key its name as the value.
func setAll(t *testing.T, c *redis.Client, keys []string) {
	t.Helper()
	p := c.Pipeline()
	for _, key := range keys {
		p.Set(t.Context(), key, key, 0)
	}
	_, err := p.Exec(t.Context())
	must(t, err)
}

func wantNumber(t *testing.T, cmd *redis.IntCmd, want int) {
	t.Helper()
	if got, err := cmd.Result(); err != nil || got != int64(want) {
		t.Errorf("%s returns %d, want %d; %v", cmd.Name(), got, want, err)
	}
}

func testManyKeys(t *testing.T, c *redis.Client, prefix string) {
	const every = 67
	ctx, keys := t.Context(), numbered(prefix, 20_000)
	var present []string
	for some := range slices.Chunk(keys, every) {
		present = append(present, some[0])
	}
	setAll(t, c, present)
	values, err := c.MGet(ctx, keys...).Result()
	must(t, err)
	for i, key := range keys {
		if value, found := values[i].(string); found != (i%every == 0) || found && value != key {
			t.Fatalf("MGET returns %v for %s", values[i], key)
		}
	}
	wantNumber(t, c.Exists(ctx, keys...), len(present))
	wantNumber(t, c.Del(ctx, keys...), len(present))
	wantNumber(t, c.Exists(ctx, present...), 0)
}

func testLargeValues(t *testing.T, plain []*redis.Client) {
	ctx, keys := t.Context(), numbered("{tag}", 50)
	valueOf := func(key string) string { return strings.Repeat(key, 100_000/len(key)) }
	for _, key := range keys {
		must(t, plain[0].Set(ctx, key, valueOf(key), time.Hour).Err())
	}
	for _, c := range plain { // one of them is the primary
		wantNumber(t, c.Exists(ctx, keys...), len(keys))
		values, err := c.MGet(ctx, keys...).Result()
		must(t, err)
		p := c.TxPipeline()
		var ttls []*redis.DurationCmd
		var lengths []*redis.IntCmd
		for _, key := range keys {
			ttls, lengths = append(ttls, p.TTL(ctx, key)), append(lengths, p.StrLen(ctx, key))
		}
		_, err = p.Exec(ctx)
		must(t, err)
		for i, key := range keys {
			wantNumber(t, lengths[i], 100_000)
			if ttl := ttls[i].Val(); values[i] != valueOf(key) || ttl < time.Hour/2 || ttl > time.Hour+time.Minute {
				t.Fatalf("%s has the value %.20q for %s", key, values[i], ttl)
			}
		}
	}
}

// redis-py sends every pipeline as a transaction, so MULTI takes more than a batch does.
func testLongTransaction(t *testing.T, plain []*redis.Client) {
	ctx, keys, value := t.Context(), numbered("", 1500), strings.Repeat("v", 800)
	p := plain[0].TxPipeline()
	for _, key := range keys {
		p.Set(ctx, key, value, time.Hour)
	}
	_, err := p.Exec(ctx)
	must(t, err)
	wantNumber(t, plain[1].Exists(ctx, keys...), len(keys))
}

func testContendedFloat(t *testing.T, nodes []*testworld.World) {
	const clients, each = 50, 20
	var wg sync.WaitGroup
	for i := range clients {
		c := nodes[i%len(nodes)].Redis(2)
		defer c.Close()
		wg.Go(func() {
			for range each {
				if err := c.IncrByFloat(t.Context(), "sum", 0.25).Err(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	if got, err := nodes[0].Redis(3).Get(t.Context(), "sum").Result(); got != strconv.Itoa(clients*each/4) {
		t.Errorf("the sum is %s; %v", got, err)
	}
}

func wantKeys(t *testing.T, what string, got, want []string) {
	t.Helper()
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("%s returns %d keys, want each of %d once", what, len(got), len(want))
	}
}

func testCursorsOnOtherNodes(t *testing.T, plain []*redis.Client) {
	keys := numbered("key", 200)
	setAll(t, plain[0], keys)
	var seen []string
	pages := 0
	for cursor := uint64(0); (pages == 0 || cursor != 0) && pages < len(keys); pages++ {
		page, next, err := plain[pages%len(plain)].Scan(t.Context(), cursor, "*", 7).Result()
		must(t, err)
		if seen, cursor = append(seen, page...), next; cursor >= 1<<53 {
			t.Errorf("a floating-point number cannot hold the cursor %d", cursor)
		}
	}
	if wantKeys(t, "SCAN", seen, keys); pages < len(keys)/7 {
		t.Errorf("the scan had only %d pages", pages)
	}
}

// A cluster client asks every primary for its keys, on connections that never asked for the slots.
func testEachKeyOnce(t *testing.T, plain []*redis.Client) {
	ctx, keys := t.Context(), numbered("key", 100)
	setAll(t, plain[0], keys)
	cluster := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{plain[0].Options().Addr}, ReadTimeout: time.Minute})
	defer cluster.Close()
	// The connections of the first round stay busy, so the pools open new ones for the second.
	for range 2 {
		var mu sync.Mutex
		var listed, scanned []string
		var busy []*redis.Conn
		must(t, cluster.ForEachMaster(ctx, func(ctx context.Context, c *redis.Client) error {
			mu.Lock()
			defer mu.Unlock()
			listed = append(listed, c.Keys(ctx, "*").Val()...)
			scan := c.Scan(ctx, 0, "*", 10).Iterator()
			for scan.Next(ctx) {
				scanned = append(scanned, scan.Val())
			}
			busy = append(busy, c.Conn())
			if err := busy[len(busy)-1].Ping(ctx).Err(); err != nil {
				return err
			}
			return scan.Err()
		}))
		for _, conn := range busy {
			defer conn.Close()
		}
		wantKeys(t, "KEYS on all primaries", listed, keys)
		wantKeys(t, "SCAN on all primaries", scanned, keys)
		wantNumber(t, cluster.DBSize(ctx), len(keys))
	}
	for _, c := range plain {
		wantKeys(t, "KEYS of a plain client", c.Keys(ctx, "*").Val(), keys)
		wantNumber(t, c.DBSize(ctx), len(keys))
	}
}
