package virtual

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// burstTime is how long clients stay busy after a beat, and burstPause their longest pause then.
	burstTime  = 12 * time.Millisecond
	burstPause = 10 * time.Millisecond
	// calmPause is the longest pause of a client at other times.
	calmPause = 3 * time.Second
)

// pulse paces the clients. Each operation costs real time, and most bugs need one that is under way
// when something changes. So clients are calm, except for a burst around each change.
type pulse struct {
	mu sync.Mutex
	// next is closed by the next beat.
	next      chan struct{}
	busyUntil time.Time
}

func newPulse() *pulse { return &pulse{next: make(chan struct{})} }

// beat begins a burst.
func (p *pulse) beat() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busyUntil = time.Now().Add(burstTime)
	close(p.next)
	p.next = make(chan struct{})
}

// pause returns when a client should begin its next operation, or when the context ends.
func (p *pulse) pause(ctx context.Context, rng *rand.Rand) {
	p.mu.Lock()
	next := p.next
	busy := time.Now().Before(p.busyUntil)
	p.mu.Unlock()
	if !busy {
		select {
		case <-next:
		case <-ctx.Done():
		case <-time.After(between(rng, 0, calmPause)):
			return
		}
	}
	_ = sleep.For(ctx, between(rng, time.Microsecond, burstPause)) // the caller checks the context
}
