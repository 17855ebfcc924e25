package replica

import (
	"errors"
	"sync"
	"time"
)

// StallTime is how long a replica may take to respond after another one has.
const StallTime = 3 * time.Second

// stalledTimeout is how long a request waits for a storage that has stalled.
const stalledTimeout = 100 * time.Millisecond

// ErrStalled is returned by a node whose stores, or whose reads, have made no progress for [StallTime].
var ErrStalled = errors.New("Storage.Store or Storage.Read does not return")

// StoreHangs reports whether the calls of Storage.Store have made no progress for [StallTime].
func (h *Host) StoreHangs() bool { return h.stores.stalled() }

// stallDetector notices a storage that hangs. The node then fails requests quickly. Otherwise the
// primary of each partition would have to wait for its own timeout.
type stallDetector struct {
	mu      sync.Mutex
	running int
	// progress is when a call last returned, or when the first of the running ones began.
	progress time.Time
}

func (d *stallDetector) begin() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.running == 0 {
		d.progress = time.Now()
	}
	d.running++
}

func (d *stallDetector) end() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.running--
	d.progress = time.Now()
}

func (d *stallDetector) stalled() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.running > 0 && time.Since(d.progress) >= StallTime
}
