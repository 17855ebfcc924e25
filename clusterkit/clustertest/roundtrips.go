package clustertest

import (
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// probeDelay is the delay of each link while round trips are counted. It is long against the
// pauses in which a node gathers writes, and short against a lease.
const probeDelay = 10 * time.Millisecond

// RoundTrips runs f, and returns for how many round trips between nodes it has waited, one after
// the other. Trips that overlap count once. The traffic of [Outside] does not count, and neither
// does traffic that f does not wait for, such as heartbeats.
//
// It needs virtual time, because it gives all links the same delay and measures how long f takes.
// So a pause of f counts too, as one trip for each 20 ms. The first request to a node also opens
// connections: run it once before you count.
func (c *Cluster) RoundTrips(f func()) int {
	c.tb.Helper()
	if !memnet.InBubble() {
		c.tb.Fatalf("clustertest: RoundTrips needs virtual time: run the test in synctest.Test")
	}
	for _, from := range c.IDs() {
		for _, to := range c.IDs() {
			if from != to {
				defer c.network.SetDelay(from, to, c.network.Delay(from, to))
				c.network.SetDelay(from, to, probeDelay)
			}
		}
	}
	start := time.Now()
	f()
	const trip = 2 * probeDelay
	return int(time.Since(start).Round(trip) / trip)
}
