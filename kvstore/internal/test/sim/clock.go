package sim

import (
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

// skew is the maximum error of a clock's rate: rho in the design.
const skew = 0.01

// began is the time of day at which a run begins, in milliseconds.
const began = 1_000_000

// clockRate draws the rate of a clock, relative to simulated time.
func (w *world) clockRate() float64 { return 1 + skew*(2*w.rng.Float64()-1) }

// expiryClock is the clock, in milliseconds, that decides when values expire.
// It starts at the node's time of day and then follows the node's monotonic
// clock. It is never behind the clock reading of a committed entry.
type expiryClock struct {
	ms uint64
	at time.Duration // on the node's clock
}

// clock returns the node's monotonic clock.
func (n *node) clock() time.Duration { return time.Duration(float64(n.w.now) * n.rate) }

// timeOfDay returns an expiry clock that starts at the node's time of day.
func (n *node) timeOfDay() expiryClock {
	return expiryClock{uint64(began + (n.w.now + n.ahead).Milliseconds()), n.clock()}
}

func (n *node) expiryNow() uint64 {
	return n.expiry.ms + uint64((n.clock() - n.expiry.at).Milliseconds())
}

func (n *node) observe(ms uint64) {
	if ms > n.expiryNow() {
		n.expiry = expiryClock{ms, n.clock()}
	}
}

// expiryWindow returns the time in which a value expires. The value was written
// between call and end, with a time to live of ttl. The window allows for the
// largest difference between clocks.
func (w *world) expiryWindow(call, end, ttl time.Duration) model.Window {
	const rounded = 3 * time.Millisecond
	apart := 2*w.plan.apart + rounded
	drift := func(at time.Duration) time.Duration { return time.Duration(2 * skew * float64(at+ttl)) }
	window := model.Window{May: call + ttl - apart - drift(call+ttl), Must: forever}
	if end != forever {
		window.Must = end + ttl + apart + drift(end+ttl)
	}
	return window
}
