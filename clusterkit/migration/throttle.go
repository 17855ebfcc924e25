package migration

import (
	"context"
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	// creditsPerSecond lets a limiter save the bytes of 25 ms. A copy can then make up for a late
	// timer or a sync, which would otherwise keep it below its rate.
	creditsPerSecond = 40
	// chunksPerSecond is how many chunks a throttled stream has, within the bounds of their size.
	chunksPerSecond = 128
)

// Throttle limits the rate of the copies that this node receives and sends.
type Throttle struct {
	In, Out *rate.Limiter

	mu       sync.Mutex
	settings Settings
}

// NewThrottle returns a throttle that applies the settings.
func NewThrottle(s Settings) *Throttle {
	t := &Throttle{In: rate.NewLimiter(rate.Inf, 0), Out: rate.NewLimiter(rate.Inf, 0)}
	t.Apply(s)
	return t
}

// Apply changes the settings and the limiters.
func (t *Throttle) Apply(s Settings) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s == t.settings {
		return
	}
	t.settings = s
	limit := rate.Limit(s.BytesPerSecond)
	if s.BytesPerSecond == 0 {
		limit = rate.Inf
	}
	for _, l := range []*rate.Limiter{t.In, t.Out} {
		l.SetLimit(limit)
		l.SetBurst(max(Burst(float64(limit)), int(s.BytesPerSecond/creditsPerSecond)))
	}
}

// Current returns the settings that apply now.
func (t *Throttle) Current() Settings {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.settings
}

// Copies returns the maximum number of copies in each direction.
func (t *Throttle) Copies() int { return t.Current().Copies }

// Rate returns the limit in bytes per second, or infinity if there is none.
func (t *Throttle) Rate() float64 {
	if limit := t.Current().BytesPerSecond; limit != 0 {
		return float64(limit)
	}
	return math.Inf(1)
}

// Part returns how many bytes to send or read before the limit is checked again.
func (t *Throttle) Part() int { return Burst(t.Rate()) }

// ChunkBytes returns the size of the chunks in a stream. They are small, because a node reads or
// writes each without a pause, and requests wait meanwhile. [ChunkBytes] is for chunks that each
// cost a round trip.
func (t *Throttle) ChunkBytes() int {
	return int(min(max(t.Rate()/chunksPerSecond, minChunkBytes), maxChunkBytes))
}

// Take waits until the limiter allows n bytes. It splits them into parts that
// fit into the burst.
func Take(ctx context.Context, l *rate.Limiter, n int) error {
	for n > 0 {
		part := n
		if l.Limit() != rate.Inf {
			part = min(n, max(l.Burst(), 1))
		}
		if err := l.WaitN(ctx, part); err != nil {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if part <= l.Burst() {
				return err
			}
			continue // the burst was lowered in the meantime
		}
		n -= part
	}
	return nil
}

// Owe counts bytes that were sent without waiting.
func Owe(l *rate.Limiter, n int) {
	for now := time.Now(); n > 0 && l.Limit() != rate.Inf; {
		part := min(n, max(l.Burst(), 1))
		l.ReserveN(now, part)
		n -= part
	}
}

// Debt returns how long to wait before sending more.
func Debt(l *rate.Limiter) time.Duration {
	limit := l.Limit()
	if limit == rate.Inf {
		return 0
	}
	return max(0, time.Duration(-l.Tokens()/float64(limit)*float64(time.Second)))
}
