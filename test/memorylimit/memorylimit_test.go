package memorylimit

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var (
	allLoads = flag.Bool("all", false, "run all loads")
	scale    = flag.Int("scale", 1, "factor for the number of clients")
)

const megabyte = 1_000_000

// load is some clients that each run the same reader once, all at the same time.
type load struct {
	name    string
	clients int
	reader  reader
}

// values returns the first keys that have a megabyte each.
func values(count int) (keys []string) {
	for i := range count {
		keys = append(keys, fmt.Sprintf("value:%d", i))
	}
	return keys
}

func get(path string, minBytes int) httpRead {
	return httpRead{method: http.MethodGet, path: path, minBytes: minBytes}
}

func post(path, body string, minBytes int) httpRead {
	return httpRead{method: http.MethodPost, path: path, body: body, minBytes: minBytes}
}

func mgetBody(count int) string { return `{"keys":["` + strings.Join(values(count), `","`) + `"]}` }

func mget(count int) string { return "MGET " + strings.Join(values(count), " ") }

func countKeys(pattern string) string {
	return `EVAL "return #redis.call('KEYS', ARGV[1])" 0 ` + pattern
}

var defaultLoads = []load{
	{"script KEYS over the limit", 8, redisRead{commands: countKeys("name:*"), rejected: true}},
	{"HTTP mget over the limit", 60, httpRead{method: http.MethodPost, path: "/v1/mget", body: mgetBody(100), status: http.StatusRequestEntityTooLarge}},
	{"MEMORY USAGE", 20, redisRead{commands: "MEMORY USAGE list"}},
	{"HTTP mget", 100, post("/v1/mget", mgetBody(3), 3*megabyte)},
	{"slow pipeline", 100, redisRead{commands: "GET " + strings.Join(values(10), "\nGET "), minBytes: 10 * megabyte, pause: time.Second}},
	{"unread pipelines", 4, redisSend{command: "ECHO", size: 10_000, times: 10_000, unread: true}},
}

var furtherLoads = []load{
	{"script KEYS", 30, redisRead{commands: countKeys("name:1*")}},
	{"KEYS", 60, redisRead{commands: "KEYS name:1*", minBytes: 8 * megabyte}},
	{"KEYS of all", 8, redisRead{commands: "KEYS name:*", minBytes: 48 * megabyte}},
	{"SCAN", 100, redisRead{commands: "SCAN 0 COUNT 1000000", minBytes: 4 * megabyte}},
	{"MGET", 200, redisRead{commands: mget(4), minBytes: 4 * megabyte}},
	{"MGET in parts", 12, redisRead{commands: mget(60), minBytes: 60 * megabyte}},
	{"MGET over the limit", 12, redisRead{commands: mget(100), rejected: true}},
	{"GET of a large value", 60, redisRead{commands: "GET large", minBytes: 8 * megabyte}},
	{"transaction", 60, redisRead{commands: "MULTI\nINCR counter\n" + mget(4) + "\nEXEC", minBytes: 4 * megabyte}},
	{"short replies", 30, redisRead{commands: "STRLEN large\nEXISTS large\nBITCOUNT large\nLPOS list none\nHSTRLEN hash 1"}},
	{"pages of other partitions", 30, redisRead{commands: "MULTI\nLINDEX list 1\n" + mget(3) + "\nEXEC", minBytes: 10 * megabyte}},
	{"set algebra", 60, redisRead{commands: "SUNION set none", minBytes: 3 * megabyte}},
	{"HGETALL", 200, redisRead{commands: "HGETALL hash", minBytes: 3 * megabyte}},
	{"XREAD", 200, redisRead{commands: "XREAD BLOCK 0 STREAMS stream 0", minBytes: 3 * megabyte, pause: time.Second}},
	{"HTTP GET", 500, get("/v1/kv/value:1", megabyte)},
	{"HTTP mget at the limit", 20, post("/v1/mget", mgetBody(17), 17*megabyte)},
	{"slow HTTP mget", 100, httpRead{method: http.MethodPost, path: "/v1/mget", body: mgetBody(4), minBytes: 4 * megabyte, pause: 200 * time.Millisecond}},
	{"HTTP commands", 100, post("/v1/commands", `{"commands":[["XRANGE","stream","-","+"]]}`, 3*megabyte)},
	{"HTTP commands at the limit", 20, post("/v1/commands", `{"commands":[["LRANGE","list","0","1"]]}`, 14*megabyte)},
	{"elements", 200, get("/v1/elements/stream?limit=1000", 3000)},
	{"scan", 300, get("/v1/scan?prefix=value:", megabyte)},
	{"scan of large values", 30, get("/v1/scan?prefix=large&stream=true", 8*megabyte)},
	{"sorted stream", 100, get("/v1/scan?prefix=value:&sorted=true&stream=true&limit=3", 3*megabyte)},
	{"sorted scan of large values", 30, get("/v1/scan?prefix=large&sorted=true", 8*megabyte)},
	{"Go client", 6, binaryRead{keys: values(100)}},
	{"COPY", 100, redisRead{commands: "COPY hash copy REPLACE\nCOPY value:1 copy:1 REPLACE"}},
	{"slow subscribers", 2, slowSubscriber{redisSend{command: "PUBLISH news", size: 100_000, times: 3000}}},
	{"SET", 600, redisSend{command: "SET written", size: megabyte, times: 2}},
	{"SET of 100 kB", 200, redisSend{command: "SET written", size: 100_000, times: 10}},
	{"transactions that write", 200, redisRead{commands: "MULTI\n" + strings.Repeat("SET written "+strings.Repeat("x", 10_000)+"\n", 80) + "EXEC"}},
	{"HTTP PUT", 900, httpRead{method: http.MethodPut, path: "/v1/kv/value:0", body: strings.Repeat("x", megabyte), status: http.StatusNoContent}},
	{"Go client writes", 12, binaryWrite{keys: values(100)}},
	{"slow HTTP uploads", 300, slowUpload{request: "PUT /v1/kv/written HTTP/1.1\r\nHost: localhost\r\nContent-Length: 8000000\r\n\r\n"}},
	{"slow Redis uploads", 300, slowUpload{request: "*3\r\n$3\r\nSET\r\n$7\r\nwritten\r\n$8000000\r\n", redis: true}},
	{"stalled readers", 8, together{
		evictable{httpRead{method: http.MethodPost, path: "/v1/mget", body: mgetBody(17), pause: 10 * time.Second}},
		evictable{redisRead{commands: mget(17), pause: 10 * time.Second}},
	}},
	{"both ports", 15, together{
		post("/v1/mget", mgetBody(17), 17*megabyte),
		redisRead{commands: mget(17), minBytes: 17 * megabyte},
		redisRead{commands: "MEMORY USAGE list"},
		redisRead{commands: countKeys("name:1*")},
	}},
}

func TestReadersStayWithinTheLimitOfTheContainer(t *testing.T) {
	need.FullSpeed(t)
	image := buildImage(t)
	requireEnforcedLimit(t, image)
	nodes := createCluster(t, image)
	start(t, nodes)
	if len(nodes) > 1 {
		awaitBalance(t, nodes[0])
	}
	fill(t, nodes[0])

	loads := defaultLoads
	if *allLoads {
		loads = append(loads, furtherLoads...)
	}
	for _, l := range loads {
		t.Run(l.name, func(t *testing.T) {
			start(t, nodes) // the previous load may have killed one
			l.run(t, nodes)
			for _, n := range nodes {
				if n.state(t, "Running") != "true" {
					t.Fatalf("a node has exited with status %s, OOMKilled=%s", n.state(t, "ExitCode"), n.state(t, "OOMKilled"))
				}
				await.NoError(t, "the quota is released", n.checkQuotaIsFree)
			}
		})
	}
}

// run spreads the clients over the nodes, and waits for them.
func (l load) run(t *testing.T, nodes []node) {
	t.Helper()
	var pids []string
	for _, n := range nodes {
		column := strings.Fields(docker(t, "top", n.container, "-o", "pid"))
		pids = append(pids, column[1:]...)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	peak := make(chan int)
	go func() { peak <- peakMemory(ctx, pids) }()

	var retries atomic.Int64
	clients, clientsCtx := errgroup.WithContext(ctx)
	for i := range l.clients * *scale {
		clients.Go(func() error {
			for {
				err := l.reader.run(clientsCtx, nodes[i%len(nodes)])
				if !errors.Is(err, errUnavailable) {
					return err
				}
				if retries.Add(1) == 1 {
					t.Logf("first retry: %v", err)
				}
			}
		})
	}
	if err := clients.Wait(); err != nil {
		t.Error(err)
	}
	cancel()
	t.Logf("peak %d MiB, %d retries", <-peak, retries.Load())
}

// fill writes the data that the loads read.
func fill(t *testing.T, n node) {
	t.Helper()
	rdb := redis.NewClient(&redis.Options{Addr: n.redisAddr, ReadTimeout: time.Minute})
	defer rdb.Close()
	write := func(args ...any) {
		await.Within(t, 2*time.Minute, "a write succeeds", func() error { return rdb.Do(t.Context(), args...).Err() })
	}
	text := func(bytes int) string { return strings.Repeat("x", bytes) }

	write("SET", "large", text(8*megabyte))
	for range 6 {
		write("RPUSH", "list", text(7<<20))
	}
	for i := range 30 {
		element := fmt.Sprint(i, text(100_000))
		write("HSET", "hash", i, element)
		write("SADD", "set", element)
		write("XADD", "stream", "*", "field", element)
	}
	// 60,000 names of 800 bytes, of which 10,000 begin with "name:1".
	for first := 0; first < 60_000; first += 500 {
		args := []any{"MSET"}
		for i := first; i < first+500; i++ {
			args = append(args, fmt.Sprintf("name:%05d{%05d}%s", i, first, text(783)), "")
		}
		write(args...)
	}
	for _, key := range values(100) {
		write("SET", key, text(megabyte))
	}
}
