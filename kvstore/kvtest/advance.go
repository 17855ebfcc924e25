package kvtest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

const (
	// tick is the resolution of timers and of expiry.
	tick = time.Millisecond
	// maxFailures is how often Advance stops for a timer that fails. After that, the timer is
	// repeated once a minute, which would make 1440 stops in a day.
	maxFailures = 7
	// maxStops keeps one call of Advance within about ten real seconds.
	maxStops = 3000
	// scanTimeout limits one search for timers. Another node may be able to answer.
	scanTimeout = 2 * time.Second
)

// Advance lets d pass on the clock of the store. It stops at each timer of package objects, and
// waits until the timer has run. So timers run in order and see their own time, also those that
// other timers schedule. Afterwards, values and locks with a shorter lifetime are gone.
// Advance(0) only waits for the timers that are due.
//
// The clock ends a few milliseconds later than d, and more if timers have to wait. Like
// [clustertest.Cluster.Skip], Advance does not move leases, Go's timers or time.Now.
//
// A timer that fails is repeated on time for a minute. After that, it is repeated only at the
// stops of other timers, and at the end. Advance waits for a failover. It fails the test if a
// partition stays unavailable, or a method panics or does not return: use Skip for that.
//
// Each stop takes a few real milliseconds, so Advance also fails the test after 3000 stops.
func (c *Cluster) Advance(d time.Duration) {
	c.tb.Helper()
	if d < 0 {
		c.tb.Fatalf("kvtest: Advance: %s is negative: time cannot run backwards", d)
	}
	start := time.Now()
	next := c.runDueTimers()
	left := min(d, never-2*tick) + 2*tick // timers and lifetimes are rounded up
	left -= time.Since(start)
	for stops := 0; left > 0; stops++ {
		if stops == maxStops {
			c.tb.Fatalf("kvtest: Advance: %d stops for timers have left %s of %s, and the next is for %s: "+
				"use Skip to jump over timers, or several calls of Advance", stops, left, d, next.timer)
		}
		step := min(left, next.in)
		c.Skip(step)
		next = c.runDueTimers()
		// Any further wait may have delayed a timer. It does not count, or a chain would lose its end.
		left -= step + tick
	}
}

// never is the time until the next timer if there is none.
const never = time.Duration(1<<63 - 1)

// stop is when Advance must wait for a timer.
type stop struct {
	in    time.Duration
	timer timer
}

// runDueTimers waits until no timer is due, and returns the next stop.
func (c *Cluster) runDueTimers() (next stop) {
	c.tb.Helper()
	var previous timers
	err := await.Poll(c.timeout, func() error {
		<-time.After(tick) // in a bubble, this waits until the nodes are idle
		store := c.reachableStore()
		if store == nil {
			return errors.New("no node has contact with a majority")
		}
		if err := c.checkPrimaries(); err != nil { // followers could serve the scan, but only a primary runs timers
			return err
		}
		began := time.Now()
		found, err := readTimers(store.Client())
		if err != nil {
			return err
		}
		if t, ok := found.panicked(); ok {
			c.tb.Fatalf("kvtest: Advance: %s: %s. The log of the node has the stack", t, t.Error)
		}
		// While time passes, a timer can schedule another in a partition that the scan has left.
		complete := time.Since(began) == 0 || previous != nil && maps.Equal(found, previous)
		previous = found
		next, err = found.nextStop(store.Now())
		if err == nil && !complete {
			return errors.New("the timers keep changing")
		}
		return err
	})
	if err != nil {
		c.tb.Fatalf("kvtest: Advance: waited %s for the timers that are due: %v\n%s", c.timeout, err, c.Describe())
	}
	return next
}

// checkPrimaries returns an error if a partition has no running primary.
func (c *Cluster) checkPrimaries() error {
	nodes := c.Nodes()
	for _, p := range c.Map().Partitions {
		if !slices.ContainsFunc(nodes, func(n *clusterkit.ClusterKit) bool { return n.IsPrimary(&p) }) {
			return fmt.Errorf("%s has no primary", p.ID)
		}
	}
	return nil
}

// reachableStore returns the store of a node that holds its lease, or nil.
func (c *Cluster) reachableStore() *kvstore.Store {
	for _, n := range c.Nodes() {
		if n.HoldsLease() {
			return c.Store(n.GetMyNodeID())
		}
	}
	return nil
}
