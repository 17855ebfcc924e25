package admission

import (
	"cmp"
	"slices"
	"time"
)

// speed is a rate at which a client is expected to send or to read while the node waits for it.
type speed int

const (
	fast speed = iota
	slow
)

// bytesPerSecond has the rate of each speed.
var bytesPerSecond = [...]time.Duration{fast: 4 << 20, slow: 256 << 10}

// pace is what a kind of memory demands of its holders when it is short: a speed, and how far they may fall
// behind that. Silence puts a client behind by its whole duration.
type pace struct {
	speed    speed
	patience time.Duration
}

var (
	fastPace = pace{fast, time.Second}
	// The patience of slowPace covers the seconds for which a full socket accepts nothing, although its client reads.
	slowPace = pace{slow, 5 * time.Second}
	// keptPace keeps a client from being disconnected for the pool, however long others have to wait.
	keptPace = pace{slow, 2 * time.Second}
	// anyPace is for memory that can neither wait nor reject. Its slowest holder must go, however fast that is.
	anyPace = pace{slow, 0}
)

// meter measures how far a client is behind each speed. Being ahead earns it nothing for later.
type meter struct {
	// since is when the node began to wait for the client, or zero while it does not wait.
	since time.Time
	// lags is the result of the earlier waits.
	lags [len(bytesPerSecond)]time.Duration
}

func (m *meter) lag(s speed, now time.Time) time.Duration {
	if m.since.IsZero() {
		return m.lags[s]
	}
	return m.lags[s] + now.Sub(m.since)
}

func (m *meter) isBehind(p pace, now time.Time) bool { return m.lag(p.speed, now) >= p.patience }

// endWait records that the client has sent or read some bytes.
func (m *meter) endWait(bytes int, now time.Time) {
	for s, rate := range bytesPerSecond {
		earned := time.Duration(bytes) * time.Second / rate
		m.lags[s] = max(0, m.lag(speed(s), now)-earned)
	}
	m.since = time.Time{}
}

// holders are the reservations that share some memory.
type holders map[*Reservation]struct{}

// behind is the rule for all evictions. It returns the holders for which the node waits now, and that have
// fallen behind a pace. The slowest comes first. The caller holds the lock of the controller.
func (h holders) behind(p pace, now time.Time) (late []*Reservation) {
	for r := range h {
		if !r.meter.since.IsZero() && r.meter.isBehind(p, now) {
			late = append(late, r)
		}
	}
	slices.SortFunc(late, func(a, b *Reservation) int {
		return cmp.Compare(b.meter.lag(p.speed, now), a.meter.lag(p.speed, now))
	})
	return late
}

// BeginTransfer records that the node now waits for the client to send or to read. Only then can it be evicted.
func (r *Reservation) BeginTransfer() {
	r.transferring = true
	if r.holdsMuch() {
		r.controller.mu.Lock()
		defer r.controller.mu.Unlock()
		r.meter.since = time.Now()
	}
}

// EndTransfer records that this wait is over, and how many bytes the client has sent or read.
func (r *Reservation) EndTransfer(bytes int) {
	r.transferring = false
	if r.holdsMuch() {
		r.controller.mu.Lock()
		defer r.controller.mu.Unlock()
		r.meter.endWait(bytes, time.Now())
	}
}

// holdsMuch reports whether the client's speed matters to others. Otherwise its meter is zero.
func (r *Reservation) holdsMuch() bool { return r.pooled > 0 || r.buffered > IdleBuffers }
