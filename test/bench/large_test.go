//go:build bench

package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// largeCase is a request whose size grows with n, up to the size full. prepare and request return the
// commands for keys that begin with k. Several commands of a request are one MULTI.
type largeCase struct {
	name             string
	full             int
	prepare, request func(k string, n int) [][]any
}

func padded(i, bytes int) string { return fmt.Sprintf("%0*d", bytes, i) }

// repeated returns a command that begins with some words, and has the arguments for n numbers.
func repeated(n int, each func(i int) []any, words ...any) []any {
	for i := range n {
		words = append(words, each(i)...)
	}
	return words
}

// inParts is like repeated, with a command for each thousand numbers.
func inParts(n int, each func(i int) []any, words ...any) (commands [][]any) {
	for first := 0; first < n; first += 1000 {
		commands = append(commands, repeated(min(1000, n-first), func(i int) []any { return each(first + i) }, slices.Clone(words)...))
	}
	return commands
}

func scored(bytes int) func(int) []any {
	return func(i int) []any { return []any{i, padded(i, bytes)} }
}

func one(words ...any) [][]any { return [][]any{words} }

const moveDueJobs = `
local due = redis.call('zrangebyscore', KEYS[1], '-inf', '+inf')
redis.call('zremrangebyrank', KEYS[1], 0, #due - 1)
for i = 1, #due, 100 do redis.call('rpush', KEYS[2], unpack(due, i, math.min(i + 99, #due))) end`

const deleteListedKeys = `
for _, id in ipairs(redis.call('zrange', KEYS[1], 0, -1)) do redis.call('del', KEYS[1] .. id) end
redis.call('del', KEYS[1])`

var largeCases = []largeCase{
	{
		name: "due jobs of 1 kB", full: 20_000,
		prepare: func(k string, n int) [][]any { return inParts(n, scored(1000), "ZADD", k+"delayed") },
		request: func(k string, _ int) [][]any { return one("EVAL", moveDueJobs, 2, k+"delayed", k+"ready") },
	},
	{
		name: "trim a tenth of the members", full: 50_000,
		prepare: func(k string, n int) [][]any { return inParts(10*n, scored(20), "ZADD", k) },
		request: func(k string, n int) [][]any { return one("ZREMRANGEBYRANK", k, 0, n-1) },
	},
	{
		name: "HGETALL", full: 100_000,
		prepare: func(k string, n int) [][]any { return inParts(n, scored(100), "HSET", k) },
		request: func(k string, _ int) [][]any { return one("HGETALL", k) },
	},
	{
		name: "RENAME", full: 50_000,
		prepare: func(k string, n int) [][]any { return inParts(n, scored(40), "ZADD", k) },
		request: func(k string, _ int) [][]any { return one("RENAME", k, k+"renamed") },
	},
	{
		name: "ZUNIONSTORE", full: 50_000,
		prepare: func(k string, n int) [][]any {
			return append(inParts(n, scored(40), "ZADD", k+"a"), inParts(n, scored(40), "ZADD", k+"b")...)
		},
		request: func(k string, _ int) [][]any { return one("ZUNIONSTORE", k, 2, k+"a", k+"b") },
	},
	{
		name: "LREM among jobs of 1 kB", full: 200_000,
		prepare: func(k string, n int) [][]any {
			return inParts(n, func(i int) []any { return []any{padded(i, 1000)} }, "RPUSH", k)
		},
		request: func(k string, n int) [][]any { return one("LREM", k, 0, padded(n/2, 1000)) },
	},
	{
		name: "RPUSH of arguments", full: 1_000_000,
		request: func(k string, n int) [][]any {
			return [][]any{repeated(n, func(i int) []any { return []any{i} }, "RPUSH", k)}
		},
	},
	{
		name: "MULTI with SETs of 600 B", full: 100_000,
		request: func(k string, n int) (commands [][]any) {
			for i := range n {
				commands = append(commands, []any{"SET", fmt.Sprint(k, i), padded(i, 600)})
			}
			return commands
		},
	},
	{
		name: "undeclared keys", full: 100_000,
		prepare: func(k string, n int) [][]any {
			jobs := inParts(n, func(i int) []any { return []any{k + padded(i, 8), "job"} }, "MSET")
			return append(jobs, inParts(n, scored(8), "ZADD", k)...)
		},
		request: func(k string, _ int) [][]any { return one("EVAL", deleteListedKeys, 1, k) },
	},
	{
		name: "MSET of four values", full: 16 << 20,
		request: func(k string, n int) [][]any {
			value := strings.Repeat("v", n)
			return [][]any{repeated(4, func(i int) []any { return []any{fmt.Sprint(k, i), value} }, "MSET")}
		},
	},
}

// TestLargeRequests measures how long large requests take, and the slowest request for other keys
// meanwhile. Each round starts new nodes, and sends a tenth of the size, the full size, and a tenth again.
// The second tenth is faster than the first, because the nodes still have the memory of the full size.
func TestLargeRequests(t *testing.T) {
	for _, large := range largeCases {
		for round := range rounds(3) {
			t.Run(large.name, func(t *testing.T) {
				ctx, c := startBalanced(t, 3, "PARTITION_COUNT=16", "ALLOW_FLUSH=true")
				epochs := sumOfEpochs(t, ctx, c)
				prefix := fmt.Sprint("round", round, ":") // so all sizes of a round have the same primaries
				name := fmt.Sprintf("%s, %d", large.name, large.full)

				before, _ := large.measure(t, ctx, c, prefix, large.full/10)
				full, slowest := large.measure(t, ctx, c, prefix, large.full)
				memory := mostAnonymousMemory(t, c)
				after, _ := large.measure(t, ctx, c, prefix, large.full/10)

				compare(t, name, full, "s", "a tenth before", before)
				compare(t, name, full, "s", "a tenth after", after)
				record(t, name+": worst latency for other keys", millis(slowest), "ms")
				record(t, name+": memory of a node", float64(memory)/mib, "MiB")
				if now := sumOfEpochs(t, ctx, c); now != epochs {
					t.Errorf("%d primaries have changed", now-epochs)
				}
			})
		}
	}
}

// measure returns the seconds that the request takes, and the longest time that a request for another key takes
// until its writes are applied.
func (large largeCase) measure(t *testing.T, ctx context.Context, c *localcluster.Cluster, prefix string, n int) (took float64, slowestOther time.Duration) {
	cl := redis.NewClient(&redis.Options{Addr: c.Nodes()[0].RESPAddr, MaxRetries: -1, ReadTimeout: -1, WriteTimeout: -1})
	defer cl.Close()
	must(t, "FLUSHALL", cl.FlushAll(ctx).Err())
	if large.prepare != nil {
		for _, command := range large.prepare(prefix, n) {
			must(t, "prepare", cl.Do(ctx, command...).Err())
		}
	}
	commands := large.request(prefix, n)
	request := cl.Pipeline()
	if len(commands) > 1 {
		request = cl.TxPipeline()
	}
	for _, command := range commands {
		request.Do(ctx, command...)
	}

	awaitIdle(t, ctx, c)
	others := measureDuring(t, otherKeys(t, ctx, c), func() {
		took = seconds(func() {
			if _, err := request.Exec(ctx); err != nil && !errors.Is(err, redis.Nil) {
				t.Errorf("%d: %v", n, err)
			}
		})
		must(t, "wait until the writes are applied", cl.Do(ctx, "KEYS", prefix+"*absent").Err())
	})
	return took, others.Latency.Max
}

// awaitIdle waits until the nodes have stored what was prepared, and use less than a tenth of a core.
func awaitIdle(t *testing.T, ctx context.Context, c *localcluster.Cluster) {
	t.Helper()
	await.Within(t, 5*time.Minute, "idle nodes", await.Check(func() bool {
		return coresDuring(t, c, func() { pause(t, ctx, 500*time.Millisecond) }) < 0.1
	}))
}

// otherKeys returns a load that sets and gets keys of all partitions through each node, about every 5 ms.
func otherKeys(t *testing.T, ctx context.Context, c *localcluster.Cluster) timing.Load {
	l := timing.Load{Rate: 200 * float64(len(c.Nodes())), ToCompletion: true}
	for _, node := range c.Nodes() {
		cl := redis.NewClient(&redis.Options{Addr: node.RESPAddr, MaxRetries: -1, PoolSize: otherClients})
		t.Cleanup(func() { must(t, "close", cl.Close()) })
		var sent atomic.Int64
		l.Clients = append(l.Clients, timing.Clients(otherClients, func() error {
			n := sent.Add(1) - 1
			key := fmt.Sprint("other", n/2%100)
			if n%2 == 0 {
				return cl.Set(ctx, key, "v", 0).Err()
			}
			if err := cl.Get(ctx, key).Err(); !errors.Is(err, redis.Nil) {
				return err
			}
			return nil // the SET before it is still in flight
		})...)
	}
	return l
}

// otherClients is the number of connections to each node for other keys.
const otherClients = 8

func sumOfEpochs(t *testing.T, ctx context.Context, c *localcluster.Cluster) (sum uint64) {
	status, err := c.Status(ctx)
	must(t, "status", err)
	for _, p := range status.Partitions {
		sum += p.Epoch
	}
	return sum
}

// mostAnonymousMemory returns the most memory that a node has now, without mapped files.
func mostAnonymousMemory(t *testing.T, c *localcluster.Cluster) (bytes uint64) {
	for _, n := range c.Nodes() {
		memory, err := timing.MemoryOf(n.PID())
		must(t, "memory", err)
		bytes = max(bytes, memory.Anonymous)
	}
	return bytes
}
