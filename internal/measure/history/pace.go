package history

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

// pace determines when a client may begin its next operation.
type pace struct {
	think    time.Duration
	interval time.Duration
	custom   func(context.Context, *rand.Rand)

	mu   sync.Mutex
	next time.Time
}

func newPace(cfg Config) *pace {
	p := &pace{think: cfg.Think, custom: cfg.Pause, next: time.Now()}
	if cfg.Rate > 0 {
		p.interval = time.Duration(float64(time.Second) / cfg.Rate)
	}
	return p
}

// wait waits until a client may begin its next operation. It returns false when
// ctx has ended.
func (p *pace) wait(ctx context.Context, rng *rand.Rand) bool {
	switch {
	case p.custom != nil:
		p.custom(ctx, rng)
	case p.interval > 0:
		p.mu.Lock()
		at := p.next
		if now := time.Now(); at.Before(now) {
			at = now // do not make up for missed operations
		}
		p.next = at.Add(p.interval)
		p.mu.Unlock()
		_ = sleep.For(ctx, time.Until(at))
	case p.think > 0:
		_ = sleep.For(ctx, time.Duration(rng.Int64N(int64(2*p.think))))
	}
	return ctx.Err() == nil
}
