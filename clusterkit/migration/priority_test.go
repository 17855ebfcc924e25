package migration

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// shareRate runs one copy with priority and some without for 20 seconds, and returns the share of the
// rate that each got. The first copy pauses after each part.
func shareRate(t *testing.T, bytesPerSecond int64, others int, pause time.Duration) []float64 {
	t.Helper()
	const total = 20 * time.Second
	shares := make([]float64, 1+others)
	synctest.Test(t, func(t *testing.T) {
		throttle := NewThrottle(Settings{BytesPerSecond: bytesPerSecond, Copies: 2})
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(total, cancel)
		var priority Priority
		var copies sync.WaitGroup
		for i := range shares {
			copies.Go(func() {
				for priority.Take(ctx, throttle.Out, throttle.Part(), i == 0) == nil {
					shares[i] += float64(throttle.Part()) / total.Seconds() / float64(bytesPerSecond)
					if i == 0 {
						<-time.After(pause)
					}
				}
			})
		}
		copies.Wait()
	})
	return shares
}

func sumOf(shares []float64) (sum float64) {
	for _, share := range shares {
		sum += share
	}
	return sum
}

func TestACopyWithPriorityGetsMostOfTheRate(t *testing.T) {
	for limit, others := range map[int64]int{MinBytesPerSecond: 8, DefaultBytesPerSecond: 63} {
		shares := shareRate(t, limit, others, 0)
		if shares[0] < 0.8 || sumOf(shares) > 1.01 {
			t.Errorf("the shares of %d bytes a second are %.3f", limit, shares)
		}
		partShare := float64(Burst(float64(limit))) / 20 / float64(limit)
		for i, share := range shares {
			if share < 4*partShare {
				t.Errorf("copy %d has sent fewer than four parts at %d bytes a second", i, limit)
			}
		}
	}
}

func TestOtherCopiesGetTheRateThatPriorityLeavesUnused(t *testing.T) {
	for _, pause := range []time.Duration{60 * time.Millisecond, time.Minute} {
		if shares := shareRate(t, DefaultBytesPerSecond, 2, pause); sumOf(shares[1:]) < 0.9 {
			t.Errorf("with pauses of %v, the shares are %.2f", pause, shares)
		}
	}
}

func TestACopyThatYieldsIsNotReportedAsStalled(t *testing.T) {
	for limit, others := range map[int64]int{MinBytesPerSecond: 8, DefaultBytesPerSecond: 63} {
		synctest.Test(t, func(t *testing.T) {
			throttle := NewThrottle(Settings{BytesPerSecond: limit, Copies: 2})
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(20*time.Second, cancel)
			var priority Priority
			var copies sync.WaitGroup
			longest := make([]time.Duration, 1+others)
			for i := range longest {
				copies.Go(func() {
					for ctx.Err() == nil {
						began := time.Now()
						_ = priority.Take(ctx, throttle.Out, throttle.Part(), i == 0)
						longest[i] = max(longest[i], time.Since(began))
					}
				})
			}
			copies.Wait()
			if silent := slices.Max(longest); silent >= silentAfter {
				t.Errorf("at %d bytes a second, a copy sent nothing for %v", limit, silent)
			}
		})
	}
}
