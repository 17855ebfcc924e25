package lease

import (
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// SystemClock reads CLOCK_BOOTTIME: Go's own monotonic clock stops while the
// machine is suspended, and a lease would outlive it.
type SystemClock struct{}

// reuse is how long one system call serves, and so the most by which a reading can be early or late.
// It is a small part of leaseMargin.
const reuse = time.Millisecond

// reading is CLOCK_BOOTTIME just after a moment of Go's clocks.
type reading struct {
	monotonic time.Time
	day       int64
	boot      time.Duration
}

var lastReading atomic.Pointer[reading]

// Now implements [Clock]. Every read of a key asks for the lease, and Go's clocks need no system call.
func (SystemClock) Now() time.Duration {
	now := time.Now()
	if boot, ok := lastReading.Load().advance(now, now.UnixNano()); ok {
		return boot
	}
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("clusterkit: CLOCK_BOOTTIME cannot be read: " + err.Error())
	}
	lastReading.Store(&reading{now, now.UnixNano(), time.Duration(t.Nano())})
	return time.Duration(t.Nano())
}

// advance returns CLOCK_BOOTTIME if the reading is fresh by both clocks. The time of day goes on
// while the machine is suspended.
func (r *reading) advance(monotonic time.Time, day int64) (time.Duration, bool) {
	if r == nil {
		return 0, false
	}
	passed, byDay := monotonic.Sub(r.monotonic), time.Duration(day-r.day)
	return r.boot + passed, min(passed, byDay) >= 0 && max(passed, byDay) < reuse
}
