package clock

import (
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine/clocksync"
)

var (
	processStart                    = time.Now()
	uptimeAtStart, suspendedAtStart = uptime()
	// suspended is how long the machine was suspended since processStart, in microseconds.
	suspended atomic.Int64
)

// monotonic returns the time since the process started. It includes the suspensions that
// [countSuspension] has seen.
func monotonic() clocksync.Micros {
	return clocksync.Micros(time.Since(processStart).Microseconds() + suspended.Load())
}

// countSuspension updates [monotonic] after the machine was suspended. It needs system calls,
// which are too slow for each request.
func countSuspension() {
	_, total := uptime()
	if since := int64(total - suspendedAtStart); since > suspended.Load()+int64(clocksync.Second) {
		suspended.Store(since)
	}
}

// readMachine returns what the clocks of the machine show, and the monotonic time.
func readMachine() (clocksync.Machine, clocksync.Micros) {
	countSuspension()
	wall := max(clocksync.Micros(time.Now().UnixMicro()), clocksync.Millisecond) // 0 means unknown
	at := monotonic()
	return clocksync.Machine{Wall: wall, Uptime: uptimeAtStart + at, Boot: bootID()}, at
}
