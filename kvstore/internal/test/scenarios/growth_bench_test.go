//go:build bench

package scenarios

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

var growthNodes = flag.Int("nodes", 0, "the only size of TestGrowthCounts; 100 needs over 5 GB and many minutes")

// TestGrowthCounts measures the frames and log writes of a SET, in clusters of several sizes.
// On virtual time, the nodes do not compete for processors, as if each had a machine of its own.
func TestGrowthCounts(t *testing.T) {
	sizes := []int{3, 12, 24}
	if *growthNodes > 0 {
		sizes = []int{*growthNodes}
	}
	for _, nodes := range sizes {
		t.Run(fmt.Sprint(nodes, "_nodes"), func(t *testing.T) {
			var counts ioCounts
			config := partitions(256)
			config.Nodes, config.Options = nodes, counts.attach
			run(t, config, func(t *testing.T, w *world) {
				w.likeADataCenter()
				<-time.After(2 * time.Second)
				counts.reset()
				<-time.After(2 * time.Second)
				t.Logf("idle, for a node and a second: %s", counts.per(2*float64(nodes)))
				for _, callers := range []int{1, 21} {
					w.setFor(callers*nodes, 100*time.Millisecond) // to warm up
					counts.reset()
					const duration = 200 * time.Millisecond
					sets := w.setFor(callers*nodes, duration)
					latency := time.Duration(float64(duration) * float64(callers*nodes) / sets)
					t.Logf("%2d callers a node, for a SET: %s, %v", callers, counts.per(sets), latency.Round(10*time.Microsecond))
				}
			})
		})
	}
}

// likeADataCenter lets a round trip take about 0.2 ms, and a write of the log about 0.5 ms. With
// equal delays, all nodes would work in step, and their batches would be larger than real ones.
func (w *world) likeADataCenter() {
	random := rand.New(rand.NewPCG(1, 1))
	about := func(d time.Duration) time.Duration { return time.Duration(float64(d) * (0.8 + 0.4*random.Float64())) }
	hosts := append(w.IDs(), clustertest.Outside)
	for _, from := range hosts {
		for _, to := range hosts {
			if from != to {
				w.SetDelay(from, to, about(100*time.Microsecond))
			}
		}
	}
	for _, id := range w.IDs() {
		w.Disk(id).SetDelay(about(500 * time.Microsecond))
	}
}

// setFor lets callers write random keys, and returns the number of writes.
func (w *world) setFor(callers int, d time.Duration) float64 {
	writes := timing.Load{ToCompletion: true, Clients: timing.Clients(callers, func() error {
		_, err := w.kv.Set(w.t.Context(), fmt.Sprint("key ", rand.N(100_000)), []byte("value"))
		return err
	})}
	result, err := writes.For(w.t.Context(), 0, d)
	must(w.t, "set", cmp.Or(err, result.FirstError))
	return float64(result.Measured)
}
