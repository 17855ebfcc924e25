package clustertest

import (
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// Clock is the clock that one node uses to measure leases. It follows Go's own clock
// until a test changes it. Its methods may be called concurrently.
//
// A store also sets the cluster's clock by it, and reads the time of day from it. Go's
// timers and Raft follow Go's own clock. clusterkit guarantees
// a single primary as long as the clocks of all nodes run at the same rate, within one
// percent. The guarantee does not cover a clock that is off by more, or a clock that is
// advanced on the leader.
type Clock struct {
	mu sync.Mutex
	// shown is what the clock read at a moment, and rate how fast it goes since.
	shown time.Duration
	at    time.Time
	rate  float64
	// wallOffset is how far the time of day is ahead of Go's.
	wallOffset time.Duration
	// boots counts the power failures.
	boots int
}

var _ clusterkit.Clock = (*Clock)(nil)

func newClock() *Clock { return &Clock{at: time.Now(), rate: 1} }

// Now returns the time that the clock shows.
func (c *Clock) Now() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now()
}

func (c *Clock) now() time.Duration {
	passed := time.Since(c.at)
	if c.rate != 1 {
		passed = time.Duration(float64(passed) * c.rate)
	}
	return c.shown + passed
}

// Advance moves the clock forward, as if the machine had been suspended for this time.
// If the lease expires in this way, the node has none until it has renewed its session.
func (c *Clock) Advance(d time.Duration) {
	if d < 0 {
		panic("clustertest: a clock cannot run backwards")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shown += d
	c.wallOffset += d
}

// ShiftTimeOfDay sets the time of day of the node forward or back, as an operator or a wrong
// time service would. Leases do not depend on it.
func (c *Clock) ShiftTimeOfDay(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.wallOffset += d
}

func (c *Clock) reboot() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.boots++
}

// SetRate changes the speed of the clock from now on: 1.01 is one percent too fast, and
// 0 stops it.
func (c *Clock) SetRate(rate float64) {
	if rate < 0 {
		panic("clustertest: a clock cannot run backwards")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shown, c.at, c.rate = c.now(), time.Now(), rate
}
