package migration

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// shareRate runs copies for ten seconds, and returns the share of the rate that each got. The first
// has priority, and ends after some time.
func shareRate(t *testing.T, bytesPerSecond int64, firstRunsFor time.Duration) (shares [3]float64) {
	t.Helper()
	const total = 10 * time.Second
	synctest.Test(t, func(t *testing.T) {
		throttle := NewThrottle(Settings{BytesPerSecond: bytesPerSecond, Copies: 2})
		var priority Priority
		var copies sync.WaitGroup
		var taken [3]atomic.Int64
		for i, runsFor := range []time.Duration{firstRunsFor, total, total} {
			copies.Go(func() {
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(runsFor, cancel)
				for priority.Take(ctx, throttle.Out, throttle.Part(), i == 0) == nil {
					taken[i].Add(int64(throttle.Part()))
				}
			})
		}
		copies.Wait()
		for i := range shares {
			shares[i] = float64(taken[i].Load()) / total.Seconds() / float64(bytesPerSecond)
		}
	})
	return shares
}

func TestACopyWithPriorityGetsMostOfTheRate(t *testing.T) {
	for _, limit := range []int64{MinBytesPerSecond, DefaultBytesPerSecond} {
		shares := shareRate(t, limit, 10*time.Second)
		if shares[0] < 0.85 || min(shares[1], shares[2]) < 0.03 || shares[0]+shares[1]+shares[2] > 1.01 {
			t.Errorf("the shares of %d bytes a second are %.2f", limit, shares)
		}
	}
}

func TestNoCopyYieldsToOneThatHasStopped(t *testing.T) {
	if shares := shareRate(t, MinBytesPerSecond, 100*time.Millisecond); shares[1]+shares[2] < 0.85 {
		t.Errorf("the shares are %.2f", shares)
	}
}
