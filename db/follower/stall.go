package follower

import (
	"errors"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// StallTime is how long a replica may take to respond after another one has.
const StallTime = 3 * time.Second

// stalledTimeout is how long a request waits for a storage that has stalled.
const stalledTimeout = 100 * time.Millisecond

// ErrStalled is returned by a node whose stores, or whose reads, have made no progress for [StallTime].
var ErrStalled = errors.New("Storage.Store or Storage.Read does not return")

// StoreHangs reports whether the calls of Storage.Store have made no progress for [StallTime].
func (h *Host) StoreHangs() bool { return h.stores.stalled() }

// failure is the last error of the storage for one replica.
type failure struct {
	err error
	at  time.Time
}

func (r *replica) noteFailure(err error) {
	if err != nil && (appdata.IsError(err) || errors.Is(err, ErrStalled)) {
		r.failure.Store(&failure{err: err, at: time.Now()})
	}
}

// RecentFailure returns the error with which the storage has just failed a request for a partition, or nil.
func (h *Host) RecentFailure(partition int) error {
	if h.StoreHangs() {
		return ErrStalled
	}
	if f := h.replica(partition).failure.Load(); f != nil && time.Since(f.at) < StallTime {
		return f.err
	}
	return nil
}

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
