package virtual

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// watchdog notices from outside a bubble that its time stands still. No timeout inside could.
type watchdog struct {
	// ticked is set by each second of virtual time.
	ticked atomic.Bool
	stop   context.CancelFunc
}

// startWatchdog must be called outside the bubble. It calls bark after a whole period without a tick.
func startWatchdog(period time.Duration, bark func()) *watchdog {
	ctx, stop := context.WithCancel(context.Background())
	w := &watchdog{stop: stop}
	go func() {
		for sleep.For(ctx, period) == nil {
			if !w.ticked.Swap(false) {
				bark()
			}
		}
	}()
	return w
}

// follow ticks inside the bubble, until the test and its later cleanups have ended.
func (w *watchdog) follow(t *testing.T) {
	t.Helper()
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	var ticking sync.WaitGroup
	ticking.Go(func() {
		for sleep.For(ctx, time.Second) == nil {
			w.ticked.Store(true)
		}
	})
	t.Cleanup(ticking.Wait)
	t.Cleanup(stop)
}
