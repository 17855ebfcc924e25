package admission

import (
	"sync/atomic"
	"time"
)

// IdleBuffers is the size up to which the buffers of a connection never get it evicted.
const IdleBuffers = 64 << 10

// Buffers counts the memory that the connections of one protocol hold outside the pool, such as unread
// responses. No connection waits for it. It is safe for concurrent use.
type Buffers struct {
	limit int64
	used  atomic.Int64
	// holders have more than [IdleBuffers]. The lock of the controller guards them.
	holders holders
}

// NewBuffers returns empty buffers with a limit in bytes.
func (*Controller) NewBuffers(limit int64) *Buffers {
	return &Buffers{limit: limit, holders: holders{}}
}

// Used returns the bytes of all connections together.
func (b *Buffers) Used() int64 { return b.used.Load() }

// Buffered returns the size from the last [Reservation.SetBuffered].
func (r *Reservation) Buffered() int { return r.buffered }

// SetBuffered records the size of the connection's buffers, even if that exceeds the limit.
func (r *Reservation) SetBuffered(bytes int) {
	if bytes == r.buffered {
		return
	}
	if max(bytes, r.buffered) <= IdleBuffers {
		r.countBuffered(bytes)
		return
	}
	r.controller.mu.Lock()
	defer r.controller.mu.Unlock()
	r.countBuffered(bytes)
	if r.counted > IdleBuffers {
		r.buffers.holders[r] = struct{}{}
	} else {
		delete(r.buffers.holders, r)
	}
	switch {
	case !r.holdsMuch():
		r.meter = meter{}
	case r.transferring && r.meter.since.IsZero():
		r.meter.since = time.Now()
	}
}

// countBuffered needs the lock of the controller, unless the connection is no holder before and after.
func (r *Reservation) countBuffered(bytes int) {
	r.buffered = bytes
	if !r.dropped {
		r.buffers.used.Add(int64(bytes - r.counted))
		r.counted = bytes
	}
}

// EnforceBuffers evicts the slowest holders, which may include this one, until the buffers are within their
// limit. It is for a protocol that cannot reject a request before it has buffered it.
func (r *Reservation) EnforceBuffers() {
	if r.buffered > IdleBuffers {
		r.evictFor(0, anyPace)
	}
}

// MakeRoom reports whether the buffers have room for some more bytes. If not, it first evicts the holders that
// have fallen further behind than this one.
func (r *Reservation) MakeRoom(bytes int) bool { return r.evictFor(int64(bytes), fastPace) }

func (r *Reservation) evictFor(bytes int64, demanded pace) (fits bool) {
	b := r.buffers
	hasRoom := func() bool { return b.used.Load()+bytes <= b.limit }
	if hasRoom() {
		return true
	}
	r.controller.mu.Lock()
	defer r.controller.mu.Unlock()
	for _, late := range b.holders.behind(demanded, time.Now()) {
		if hasRoom() || late == r && bytes > 0 {
			break
		}
		b.drop(late)
		late.client.Evict()
	}
	return hasRoom()
}

// drop stops counting an evicted connection, which frees its memory a moment later.
func (b *Buffers) drop(r *Reservation) {
	b.used.Add(-int64(r.counted))
	r.counted = 0
	r.dropped = true
	delete(b.holders, r)
}
