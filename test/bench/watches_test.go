//go:build bench

package bench

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const watches = 1000

// TestWritesBesideWatches measures writes while there are a thousand watches of other prefixes.
func TestWritesBesideWatches(t *testing.T) {
	ctx, c := startBalanced(t, 3)
	writes := timing.Load{Clients: setters(t, harness.ClientOf(t, c, 0), 63, 10_000), Servers: pidsOf(c)}
	write := func() timing.Result { return measureFor(t, writes, 0, duration(2*time.Second)) }
	for range rounds(7) {
		write() // the watches of the last round end
		alone := write()
		stop := listenMany(t, ctx, c, watches, func(i int) string { return fmt.Sprintf("%c/%d/", 'a'+i%26, i) }, func(client.Change) {})
		opened := write()
		watched := write()
		stop()
		compare(t, "throughput beside 1,000 watches", watched.Rate(), "SET/s", "none", alone.Rate())
		compare(t, "throughput just after they were opened", opened.Rate(), "SET/s", "none", alone.Rate())
		compare(t, "CPU time of 100,000 SETs beside them", watched.Per100k(watched.ServerCPU), "s", "none", alone.Per100k(alone.ServerCPU))
	}
}

// TestWatchDelay measures the time from a write until the last of a thousand watches of its prefix reports it.
func TestWatchDelay(t *testing.T) {
	ctx, c := startBalanced(t, 3)
	kv := harness.ClientOf(t, c, 0)
	var reported sync.WaitGroup
	listenMany(t, ctx, c, watches, func(int) string { return "config/" }, func(client.Change) { reported.Done() })
	for range 51 {
		reported.Add(watches)
		took := seconds(func() {
			_, err := kv.Set(ctx, "config/key", []byte("value"))
			must(t, "set", err)
			reported.Wait()
		})
		results.Add("time until a write has reached 1,000 watches", 1000*took, "ms")
	}
}

// listenMany begins watches on all nodes in turn.
func listenMany(t *testing.T, ctx context.Context, c *localcluster.Cluster, n int, prefix func(int) string, heard func(client.Change)) (stop func()) {
	t.Helper()
	var clients []*client.Client
	for i := range c.Endpoints() {
		clients = append(clients, harness.ClientOf(t, c, i))
	}
	var stops []func()
	for i := range n {
		stops = append(stops, harness.Watch(t, ctx, clients[i%len(clients)], prefix(i), heard))
	}
	return func() {
		for _, stop := range stops {
			stop()
		}
	}
}
