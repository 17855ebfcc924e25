package replica

import (
	"sync/atomic"
	"time"
)

const (
	// quickRead is the average latency up to which a goroutine that serves
	// several clients may read from the storage itself. A read takes 5
	// microseconds from the page cache and 100 from a fast disk. Passing the
	// read to another goroutine costs as much as a few reads from the page
	// cache.
	quickRead = 50 * time.Microsecond
	// readsWeighed is the number of reads that the moving average covers.
	// slowestRead caps a single sample, because a long one may only mean that
	// the process was not scheduled.
	readsWeighed = 64
	slowestRead  = time.Millisecond
)

// readLatency is the moving average latency of reads from the storage.
type readLatency struct{ average atomic.Int64 }

// took adds one storage read to the moving average. Concurrent updates may be
// lost.
func (l *readLatency) took(d time.Duration) {
	l.average.Add((int64(min(d, slowestRead)) - l.average.Load()) / readsWeighed)
}

// quick reports whether the next read will probably be fast.
func (l *readLatency) quick() bool { return l.average.Load() < int64(quickRead) }
