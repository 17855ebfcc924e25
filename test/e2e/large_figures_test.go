package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/test/harness"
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

// TestLargeRequestFigures only measures: how long large requests take, and the slowest request for other keys
// meanwhile. Each round starts new nodes, and sends a tenth of the size, the full size, and a tenth again.
// The second tenth is faster than the first, because the nodes still have the memory of the full size.
//
//suite:large-bench
func TestLargeRequestFigures(t *testing.T) {
	if !*figures {
		t.Skip("run make large-bench")
	}
	const rounds = 3
	for _, large := range largeCases {
		t.Run(large.name, func(t *testing.T) {
			var before, full, after, others []time.Duration
			var memory uint64
			for round := range rounds {
				t.Run(fmt.Sprint(round), func(t *testing.T) {
					ctx := harness.Within(t, 5*time.Minute)
					c := harness.StartCluster(t, ctx, 3, "PARTITION_COUNT=16", "ALLOW_FLUSH=true")
					harness.WaitBalanced(t, ctx, c)
					epochs := sumOfEpochs(t, ctx, c)
					prefix := fmt.Sprint("round", round, ":") // so all sizes of a round have the same primaries

					took, _ := large.measure(t, ctx, c, prefix, large.full/10)
					before = append(before, took)
					took, slowest := large.measure(t, ctx, c, prefix, large.full)
					full = append(full, took)
					others = append(others, slowest)
					memory = max(memory, mostAnonymousMemory(t, c))
					took, _ = large.measure(t, ctx, c, prefix, large.full/10)
					after = append(after, took)

					if now := sumOfEpochs(t, ctx, c); now != epochs {
						t.Errorf("%d primaries have changed", now-epochs)
					}
				})
			}
			if t.Failed() {
				return
			}
			middle := func(times []time.Duration) float64 {
				return slices.Sorted(slices.Values(times))[len(times)/2].Seconds()
			}
			t.Logf("%d: %.2f s, which is %.1f times the tenth before and %.1f times that after; other keys at most %v; a node has %d MiB",
				large.full, middle(full), middle(full)/middle(before), middle(full)/middle(after),
				slices.Max(others).Round(time.Millisecond), memory>>20)
		})
	}
}

// measure returns how long the request takes, and the longest time that a request for another key takes
// until its writes are applied.
func (large largeCase) measure(t *testing.T, ctx context.Context, c *localcluster.Cluster, prefix string, n int) (took, slowestOther time.Duration) {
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
	stop := useOtherKeys(t, ctx, c)
	began := time.Now()
	if _, err := request.Exec(ctx); err != nil && err != redis.Nil { //nolint:errorlint // it is never wrapped
		t.Errorf("%d: %v", n, err)
	}
	took = time.Since(began)
	must(t, "wait until the writes are applied", cl.Do(ctx, "KEYS", prefix+"*absent").Err())
	return took, stop()
}

// awaitIdle waits until the nodes have stored what was prepared, and use less than a tenth of a core.
func awaitIdle(t *testing.T, ctx context.Context, c *localcluster.Cluster) {
	const period = 500 * time.Millisecond
	cpuSeconds := func() (sum float64) {
		for _, n := range c.Nodes() {
			p, err := procfs.NewProc(n.PID())
			must(t, "process", err)
			stat, err := p.Stat()
			must(t, "stat", err)
			sum += stat.CPUTime()
		}
		return sum
	}
	for ctx.Err() == nil {
		before := cpuSeconds()
		<-time.After(period)
		if cpuSeconds()-before < period.Seconds()/10 {
			return
		}
	}
	t.Fatal("the nodes stay busy")
}

// useOtherKeys sets and gets keys of all partitions through each node, until stop is called. That returns
// the longest time that one has taken.
func useOtherKeys(t *testing.T, ctx context.Context, c *localcluster.Cluster) (stop func() time.Duration) {
	running, end := context.WithCancel(ctx)
	slowest := make([]time.Duration, len(c.Nodes()))
	var clients sync.WaitGroup
	for i, node := range c.Nodes() {
		clients.Go(func() {
			cl := redis.NewClient(&redis.Options{Addr: node.RESPAddr, MaxRetries: -1})
			defer cl.Close()
			pace := time.NewTicker(5 * time.Millisecond)
			defer pace.Stop()
			for n := 0; running.Err() == nil; n++ {
				command := []any{"SET", fmt.Sprint("other", n/2%100), "v"}
				if n%2 == 1 {
					command = []any{"GET", command[1]}
				}
				began := time.Now()
				if err := cl.Do(ctx, command...).Err(); err != nil {
					t.Errorf("%v: %v", command, err)
				}
				slowest[i] = max(slowest[i], time.Since(began))
				<-pace.C
			}
		})
	}
	return func() time.Duration {
		end()
		clients.Wait()
		return slices.Max(slowest)
	}
}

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
		p, err := procfs.NewProc(n.PID())
		must(t, "process", err)
		status, err := p.NewStatus()
		must(t, "status", err)
		bytes = max(bytes, status.RssAnon)
	}
	return bytes
}
