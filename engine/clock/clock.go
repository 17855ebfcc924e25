// Package clock keeps the cluster's clock on one node.
//
// The application reads a [Clock]. A [Keeper] sets it: it reads the clocks of all nodes, lets a [Round]
// decide, and saves the time for the next start. "Time" in the engine's DESIGN.md explains the rules.
package clock

import (
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/machine"
)

// maxLogStep is how far the time in an entry may move the cluster's clock. It covers the drift
// between two comparisons of the clocks.
const maxLogStep = Second

// Clock is the cluster's clock on one node. It advances steadily, whatever the wall clocks of
// the machines do. A [Keeper] sets it.
type Clock struct {
	machine machine.Machine
	// now is the cluster's clock, day the time of day, and logged the latest time in a committed
	// entry. Each continues from its last setting.
	now, day, logged steady
	// used is set when data may depend on the clock. Until then, it follows the wall clocks, so
	// that the first node of a new cluster does not decide alone.
	used atomic.Bool
	// dayOffset is the result of DayOffset.
	dayOffset atomic.Int64
}

// New returns a clock that is not set yet.
func New(m machine.Machine) *Clock { return &Clock{machine: m} }

// Now returns the time in milliseconds. It is 0 until the clock is set, and no replica serves
// before that. Use it for durations: it can differ from the time of day.
func (c *Clock) Now() uint64 { return uint64(c.now.read(monotonic(c.machine)) / Millisecond) }

// IsSet reports whether the clock has been set. It then stays set.
func (c *Clock) IsSet() bool { return c.now.isSet() }

// TimeOfDay returns the time of day of most nodes, or the zero time until the clock is set.
func (c *Clock) TimeOfDay() time.Time {
	if !c.day.isSet() {
		return time.Time{}
	}
	return c.day.read(monotonic(c.machine)).Time()
}

// dayTolerance is how far, in milliseconds, DayOffset may be from the measured difference.
const dayTolerance = 25

// DayOffset returns what to add to Now to get the time of day in milliseconds. It ignores small
// changes, and is normally 0 on all nodes. So a date that is converted and back stays the same.
func (c *Clock) DayOffset() int64 { return c.dayOffset.Load() }

// Observe records the time of a committed entry. The clock moves forward to that time, unless
// it is too far ahead to be right.
func (c *Clock) Observe(ms uint64) {
	t := Micros(ms) * Millisecond
	at := monotonic(c.machine)
	c.logged.advance(t, at)
	now := c.now.read(at)
	if now != 0 && t-now <= maxLogStep {
		c.now.advance(t, at)
	}
	if !c.used.Load() {
		c.used.Store(true)
	}
}

// apply sets the clock to a decision for the monotonic time at.
func (c *Clock) apply(d Decision, at Micros) {
	c.day.set(d.Day, at)
	if d.Time.Near(c.now.read(at)) {
		c.now.advance(d.Time, at)
	} else {
		c.now.set(d.Time, at)
	}
	offset := int64((d.Day - c.now.read(at)) / Millisecond)
	change := offset - c.DayOffset()
	if max(change, -change) > dayTolerance {
		c.dayOffset.Store(offset)
	}
	if d.Running {
		c.used.Store(true)
	}
}

// steady continues a time at the rate of the monotonic clock. The zero value shows 0
// until it is set.
type steady struct {
	// origin is what the clock shows at the monotonic time 0.
	origin atomic.Pointer[Micros]
}

func (s *steady) isSet() bool { return s.origin.Load() != nil }

func (s *steady) read(at Micros) Micros {
	if origin := s.origin.Load(); origin != nil {
		return *origin + at
	}
	return 0
}

func (s *steady) set(t, at Micros) { s.origin.Store(new(t - at)) }

func (s *steady) advance(t, at Micros) {
	for {
		origin := s.origin.Load()
		if origin != nil && t-at <= *origin {
			return
		}
		if s.origin.CompareAndSwap(origin, new(t-at)) {
			return
		}
	}
}
