//go:build bench

package bench

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// TestCostOfTheConsole measures the CPU time of writes while an open console requests the state of
// all partitions each second.
func TestCostOfTheConsole(t *testing.T) {
	ctx, c := startBalanced(t, 3)
	writes := timing.Load{Clients: setters(t, harness.ClientOf(t, c, 0), 64, 100_000), Servers: pidsOf(c)}
	console := timing.Load{Rate: 1, Clients: timing.Clients(1, func() error {
		_, err := harness.Get(ctx, "http://"+c.Nodes()[0].HTTPAddr+kvwire.PathPartitionStates)
		return err
	})}
	cost := func() float64 {
		r := measureFor(t, writes, 0, duration(4*time.Second))
		return r.Per100k(r.ServerCPU)
	}
	cost() // to warm up
	costs := map[string][]float64{}
	for _, state := range timing.Alternate(rounds(5), "closed", "open") {
		measure := func() { costs[state] = append(costs[state], cost()) }
		if state == "open" {
			measureDuring(t, console, measure)
		} else {
			measure()
		}
	}
	for i, open := range costs["open"] {
		compare(t, "CPU time of 100,000 SETs with an open console", open, "s", "without", costs["closed"][i])
	}
}
