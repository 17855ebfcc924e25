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

// budgetClient is a Redis client with prepared requests, so that it allocates nothing in a round.
type budgetClient struct {
	conn      net.Conn
	requests  []byte
	want, got []byte
}

// budgetClients writes the keys of a load, and connects its clients to the primary.
func (w *world) budgetClients(l budgetLoad) []budgetClient {
	bulk := func(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }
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
				c.requests = fmt.Append(c.requests, "*3\r\n", bulk("SET"), bulk(key), bulk(value))
				c.want = append(c.want, "+OK\r\n"...)
			} else {
				c.requests = fmt.Append(c.requests, "*2\r\n", bulk("GET"), bulk(key))
				c.want = append(c.want, bulk(value)...)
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
