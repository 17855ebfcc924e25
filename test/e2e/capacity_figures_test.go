package e2e

import (
	"context"
	"net"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// TestCostOfWatchingCapacity compares the CPU time of writes, in turns without and with a
// request for all figures each second, as from an open console.
func TestCostOfWatchingCapacity(t *testing.T) {
	if !*figures {
		t.Skip("it only measures: run it with -figures")
	}
	ctx := harness.Within(t, 5*time.Minute)
	c := harness.StartCluster(t, ctx, 3)
	harness.WaitBalanced(t, ctx, c)
	first := c.Nodes()[0]
	host, port, _ := net.SplitHostPort(first.RESPAddr)
	cpu := func() (seconds float64) {
		for _, n := range c.Nodes() {
			seconds += counted(t, ctx, n, "process_cpu_seconds_total")
		}
		return seconds
	}
	turn := func(watched bool) float64 {
		before := cpu()
		writing, stop := context.WithCancel(ctx)
		var watching sync.WaitGroup
		watching.Go(func() {
			for watched && writing.Err() == nil {
				select {
				case <-time.After(time.Second):
					_, _ = get(writing, "http://"+first.HTTPAddr+api.PathPartitionStates) // the last one may be cut off
				case <-writing.Done():
				}
			}
		})
		err := exec.CommandContext(ctx, "redis-benchmark", "-h", host, "-p", port, "-t", "set", "-n", "50000", "-r", "100000", "-d", "100", "-c", "64").Run()
		stop()
		watching.Wait()
		must(t, "redis-benchmark", err)
		return cpu() - before
	}
	turn(false)
	var ratios []float64
	for range 5 {
		alone, watched := turn(false), turn(true)
		t.Logf("CPU seconds for 50,000 writes: %.2f, and %.2f while watched", alone, watched)
		ratios = append(ratios, watched/alone)
	}
	slices.Sort(ratios)
	t.Logf("median ratio: %.2f", ratios[len(ratios)/2])
}
