package copies

import (
	"context"
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine/migration"
)

// throttle limits the rate of the copies that this node receives and sends.
type throttle struct {
	limits  func(*clusterkit.Map) migration.Settings
	in, out *rate.Limiter

	mu       sync.Mutex
	settings migration.Settings
}

func newThrottle(limits func(*clusterkit.Map) migration.Settings) *throttle {
	t := &throttle{limits: limits, in: rate.NewLimiter(rate.Inf, 0), out: rate.NewLimiter(rate.Inf, 0)}
	t.apply(limits(nil))
	return t
}

// follow applies the limits of a new map.
func (t *throttle) follow(m *clusterkit.Map) {
	if s := t.limits(m); s != t.current() {
		t.apply(s)
	}
}

// apply changes the settings and the limiters.
func (t *throttle) apply(s migration.Settings) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.settings = s
	limit := rate.Limit(s.BytesPerSecond)
	if s.BytesPerSecond == 0 {
		limit = rate.Inf
	}
	for _, l := range []*rate.Limiter{t.in, t.out} {
		l.SetLimit(limit)
		l.SetBurst(migration.Burst(float64(limit)))
	}
}

// current returns the settings that apply now.
func (t *throttle) current() migration.Settings {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.settings
}

// copies returns the maximum number of copies in each direction.
func (t *throttle) copies() int { return t.current().Copies }

// rate returns the limit in bytes per second, or infinity if there is none.
func (t *throttle) rate() float64 {
	if limit := t.current().BytesPerSecond; limit != 0 {
		return float64(limit)
	}
	return math.Inf(1)
}

// part returns how many bytes to send or read before the limit is checked again.
func (t *throttle) part() int { return migration.Burst(t.rate()) }

// chunkBytes returns the size of the next chunk to request.
func (t *throttle) chunkBytes() int { return migration.ChunkBytes(t.rate()) }

// take waits until the limiter allows n bytes. It splits them into parts that
// fit into the burst.
func take(ctx context.Context, l *rate.Limiter, n int) error {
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

// owe counts bytes that were sent without waiting. debt returns how long to
// wait before sending more.
func (t *throttle) owe(n int) {
	for now := time.Now(); n > 0 && t.out.Limit() != rate.Inf; {
		part := min(n, max(t.out.Burst(), 1))
		t.out.ReserveN(now, part)
		n -= part
	}
}

func (t *throttle) debt() time.Duration {
	limit := t.out.Limit()
	if limit == rate.Inf {
		return 0
	}
	return max(0, time.Duration(-t.out.Tokens()/float64(limit)*float64(time.Second)))
}
