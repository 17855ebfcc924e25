//go:build bench

package bench

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const objectCallers = 63 // a third of them in each node

// TestObjectCalls compares calls of objects with SETs, from outside and from within the nodes.
func TestObjectCalls(t *testing.T) {
	const count = 100_000
	d := duration(5 * time.Second)
	nodes, store := harness.StartApps(t, gobuild.Program(t, "test/bench/testdata/objectload"))
	outside, err := client.New(client.Config{Endpoints: store.Addrs})
	must(t, "client", err)
	defer outside.Close()
	writeInNodes(t, nodes, "objects", count, 0)
	writeInNodes(t, nodes, "keys", count, 0)

	rates := map[string][]float64{}
	for _, kind := range timing.Alternate(rounds(7), "objects", "outside", "keys") {
		var rate float64
		if kind == "outside" {
			rate = measureFor(t, timing.Load{Clients: setters(t, outside, objectCallers, count)}, 0, d).Rate()
		} else {
			rate = float64(writeInNodes(t, nodes, kind, count, d)) / d.Seconds()
		}
		rates[kind] = append(rates[kind], rate)
	}
	for i, calls := range rates["objects"] {
		compare(t, "calls of objects", calls, "per second", "SETs of a Go client outside", rates["outside"][i])
		compare(t, "calls of objects", calls, "per second", "SETs of the nodes' own clients", rates["keys"][i])
	}
}

// TestObjectMemory compares the memory of three nodes after a million objects and after a million keys.
func TestObjectMemory(t *testing.T) {
	binary := gobuild.Program(t, "test/bench/testdata/objectload")
	memories := map[string][]timing.Memory{}
	for _, kind := range timing.Alternate(rounds(3), "objects", "keys") {
		nodes, _ := harness.StartApps(t, binary)
		writeInNodes(t, nodes, kind, million, 0)
		memory, err := timing.MemoryOf(nodes[0].PID(), nodes[1].PID(), nodes[2].PID())
		must(t, "memory", err)
		memories[kind] = append(memories[kind], memory)
		for _, n := range nodes {
			n.End(syscall.SIGKILL)
		}
	}
	for i, objects := range memories["objects"] {
		keys := memories["keys"][i]
		compare(t, "memory for a million objects", float64(objects.Resident)/1e6, "MB", "keys", float64(keys.Resident)/1e6)
		compare(t, "the same without mapped files", float64(objects.Anonymous)/1e6, "MB", "keys", float64(keys.Anonymous)/1e6)
	}
}

// writeInNodes lets each node of testdata/objectload write, and returns the number of writes. Without
// a duration, they write each of count objects or keys once.
func writeInNodes(t *testing.T, nodes []*harness.App, kind string, count int, duration time.Duration) int64 {
	var written atomic.Int64
	var all errgroup.Group
	patient := http.Client{Timeout: 10 * time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	for i, n := range nodes {
		from, share := 0, count
		if duration == 0 {
			from, share = i*count/3, (i+1)*count/3-i*count/3
		}
		all.Go(func() error {
			resp, err := patient.Get(fmt.Sprintf("http://%s/write/%s?from=%d&count=%d&callers=%d&duration=%d", n.Addr, kind, from, share, objectCallers/3, duration))
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			var number int64
			_, err = fmt.Fscan(resp.Body, &number)
			written.Add(number)
			return err
		})
	}
	must(t, "write "+kind, all.Wait())
	return written.Load()
}
