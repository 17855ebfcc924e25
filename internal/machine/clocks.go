package machine

import (
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// Clocks are the clocks of a machine. Their methods may be called concurrently.
type Clocks interface {
	// Uptime returns the time since the boot. It is fast enough for each request, and may miss a
	// suspension of the machine until the next Read.
	Uptime() time.Duration
	// Read returns what all clocks show. It may make system calls.
	Read() Reading
	// Resumed returns a channel that is closed when Uptime next jumps over a suspension of the
	// machine. Go's timers stand still during a suspension, so code that waits for a date needs it.
	Resumed() <-chan struct{}
}

// Reading is what the clocks of a machine show at one moment.
type Reading struct {
	// Wall is the time of day, which an operator or NTP can set.
	Wall time.Time
	// Uptime counts from the boot that Boot identifies. Boot is "" if it is unknown.
	Uptime time.Duration
	Boot   string
}

var (
	processStart                    = time.Now()
	uptimeAtStart, suspendedAtStart = uptime()
	// suspended is how long the machine was suspended since processStart.
	suspended atomic.Int64
	resumed   wait.Broadcast
)

// systemClocks are the clocks of the operating system.
type systemClocks struct{}

func (systemClocks) Uptime() time.Duration {
	return uptimeAtStart + time.Since(processStart) + time.Duration(suspended.Load())
}

func (c systemClocks) Read() Reading {
	countSuspension()
	return Reading{Wall: time.Now(), Uptime: c.Uptime(), Boot: bootID()}
}

func (systemClocks) Resumed() <-chan struct{} { return resumed.Next() }

// countSuspension updates suspended, if the machine was suspended for more than a second.
func countSuspension() {
	_, total := uptime()
	if since := int64(total - suspendedAtStart); since > suspended.Load()+int64(time.Second) {
		suspended.Store(since)
		resumed.Notify()
	}
}
