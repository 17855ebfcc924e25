//go:build !race

// The race detector adds allocations, and makes sync.Pool drop items at random.

package scenarios

import (
	"bytes"
	"fmt"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// budgets limit what one round of a load costs all three nodes together. In a round, each client
// sends depth requests at once to the primary. The allocations include those of the simulated network
// and disks. With -v, the test prints the current costs.
//
// The limits are exact, except for the allocations of 32 SETs. Those vary by a few, and have a margin
// of 16, which is half an allocation per request.
var budgets = []struct {
	load  budgetLoad
	limit cost
}{
	{budgetLoad{command: "SET", clients: 1, depth: 1}, cost{allocations: 78, messages: 6, frames: 4, walWrites: 3, walBytes: 1086}},
	{budgetLoad{command: "SET", clients: 1, depth: 32}, cost{allocations: 417, messages: 6, frames: 4, walWrites: 3, walBytes: 31776}},
	{budgetLoad{command: "SET", clients: 32, depth: 1}, cost{allocations: 464, messages: 6, frames: 4, walWrites: 3, walBytes: 31776}},
	{budgetLoad{command: "GET", clients: 1, depth: 1}, cost{allocations: 3}},
	{budgetLoad{command: "GET", clients: 1, depth: 32}, cost{allocations: 3}},
	{budgetLoad{command: "GET", clients: 32, depth: 1}, cost{allocations: 95}},
}

type budgetLoad struct {
	command        string
	clients, depth int
}

func TestRequestsStayWithinTheirBudgets(t *testing.T) {
	// The short tests also run with the newest Go, whose allocations may differ.
	need.FullSpeed(t)
	// With several processors, the size of a batch would depend on which goroutine is faster.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var meter costMeter
	config := partitions(1)
	config.Options = meter.attach
	run(t, config, func(t *testing.T, w *world) {
		w.settle()
		// With a delay, a WAL write ends only after the nodes have done all other work.
		for _, id := range w.IDs() {
			w.Disk(id).SetDelay(time.Microsecond)
		}
		for _, budget := range budgets {
			clients := w.budgetClients(budget.load)
			got := meter.lowest(func() { runRound(t, clients) })
			t.Logf("%+v costs %+v", budget.load, got)
			if got.exceeds(budget.limit) {
				t.Errorf("%+v exceeds its budget of %+v", budget.load, budget.limit)
			}
		}
	})
}

// readBudgets limit the allocations of one read from the cache. HGETALL reads about 300 pages, so one allocation
// for each would show. The limits include the simulated network, and have a margin of two.
var readBudgets = []struct {
	read        string
	allocations int64
}{
	{"GET large", 7},
	{"MGET k0 k1 k2 k3 k4 k5 k6 k7 k8 k9", 41},
	{"HGET hash 500", 15},
	{"HGETALL hash", 29},
	{"LRANGE list 0 99", 13},
	{"SMEMBERS set", 25},
	{"ZREVRANK scores 500", 13},
	{"ZREVRANGE scores 0 99 WITHSCORES", 26},
}

func TestReadsStayWithinTheirBudgets(t *testing.T) {
	need.FullSpeed(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var meter costMeter
	config := partitions(1)
	config.Options = meter.attach
	run(t, config, func(t *testing.T, w *world) {
		w.settle()
		primary := w.Map().Partitions[0].Primary
		value := strings.Repeat("v", 64)
		writes := w.patientRedis(primary).Pipeline()
		writes.Do(t.Context(), "SET", "large", strings.Repeat("v", 100_000))
		for i := range 1000 {
			writes.Do(t.Context(), "SET", fmt.Sprint("k", i), value)
			writes.Do(t.Context(), "HSET", "hash", i, value)
			writes.Do(t.Context(), "RPUSH", "list", value)
			writes.Do(t.Context(), "SADD", "set", fmt.Sprint("member", i))
			writes.Do(t.Context(), "ZADD", "scores", i, i)
		}
		_, err := writes.Exec(t.Context())
		must(t, "write", err)
		awaitStorage()

		node := w.World(primary)
		conn := testworld.Connect(t, node.Dial, node.RedisAddr)
		for _, budget := range readBudgets {
			clients := []budgetClient{repeatingClient(t, conn, budget.read)}
			got := meter.lowest(func() { runRound(t, clients) }).allocations
			t.Logf("%s takes %d allocations", budget.read, got)
			if got > budget.allocations {
				t.Errorf("%s exceeds its budget of %d", budget.read, budget.allocations)
			}
		}
	})
}

// repeatingClient runs a read once, and returns a client that expects the same reply again.
func repeatingClient(t *testing.T, conn net.Conn, read string) budgetClient {
	const pong = "+PONG\r\n"
	_, err := fmt.Fprintf(conn, "%s\r\nPING\r\n", read)
	must(t, "send", err)
	c := budgetClient{conn: conn, requests: []byte(read + "\r\n"), got: make([]byte, 1<<20)}
	for !bytes.HasSuffix(c.want, []byte(pong)) {
		n, err := conn.Read(c.got)
		must(t, "receive", err)
		c.want = append(c.want, c.got[:n]...)
	}
	c.want = bytes.TrimSuffix(c.want, []byte(pong))
	if c.want[0] == '-' {
		t.Fatalf("%s fails with %q", read, c.want)
	}
	return c
}

// budgetClient is a Redis client with prepared requests, so that it allocates nothing in a round.
type budgetClient struct {
	conn      net.Conn
	requests  []byte
	want, got []byte
}

// budgetClients writes the keys of a load, and connects its clients to the primary.
func (w *world) budgetClients(l budgetLoad) []budgetClient {
	value := strings.Repeat("v", 256)
	primary := w.World(w.Map().Partitions[0].Primary)
	clients := make([]budgetClient, l.clients)
	for i := range clients {
		c := &clients[i]
		c.conn = testworld.Connect(w.t, primary.Dial, primary.RedisAddr)
		for j := range l.depth {
			key := fmt.Sprintf("key:%012d", i*l.depth+j)
			_, err := w.kv.Set(w.t.Context(), key, []byte(value))
			must(w.t, "set", err)
			if l.command == "SET" {
				c.requests = fmt.Append(c.requests, "*3\r\n", bulkOf("SET"), bulkOf(key), bulkOf(value))
				c.want = append(c.want, "+OK\r\n"...)
			} else {
				c.requests = fmt.Append(c.requests, "*2\r\n", bulkOf("GET"), bulkOf(key))
				c.want = append(c.want, bulkOf(value)...)
			}
		}
		c.got = make([]byte, len(c.want))
	}
	return clients
}

// runRound sends the requests of all clients, and checks the responses. It returns when the nodes
// are idle. A round takes only microseconds of virtual time, so most rounds contain no heartbeat.
func runRound(t *testing.T, clients []budgetClient) {
	for _, c := range clients {
		_, err := c.conn.Write(c.requests)
		must(t, "send", err)
	}
	for _, c := range clients {
		for rest := c.want; len(rest) > 0; {
			n, err := c.conn.Read(c.got)
			if err != nil || !bytes.HasPrefix(rest, c.got[:n]) {
				t.Fatalf("the response is %.80q, %v, want %.80q", c.got[:n], err, rest)
			}
			rest = rest[n:]
		}
	}
	synctest.Wait()
}
