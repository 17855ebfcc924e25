package migration

import (
	"math"
	"testing"
	"testing/synctest"
	"time"
)

// The rate is accurate within a few per cent over ten seconds, whatever it was
// before, and for several copies at the same time.
func TestThrottleHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewThrottle(Settings{BytesPerSecond: 16 << 20, Copies: 2})
		ctx := t.Context()
		sent := make(chan int, 4)
		for range 3 {
			go func() {
				for {
					part := p.Part()
					if Take(ctx, p.Out, part) != nil {
						return
					}
					select {
					case sent <- part:
					case <-ctx.Done():
						return
					}
				}
			}()
		}
		for _, rate := range []int64{16 << 20, MinBytesPerSecond, 1 << 20, 100 << 20} {
			p.Apply(Settings{BytesPerSecond: rate, Copies: 2})
			for range 10 {
				<-sent // these were allowed by the previous rate
			}
			total := 0
			for end := time.After(10 * time.Second); ; {
				select {
				case n := <-sent:
					total += n
					continue
				case <-end:
				}
				break
			}
			if off := float64(total)/float64(10*rate) - 1; math.Abs(off) > 0.05 {
				t.Errorf("at %d bytes per second, %d were sent in ten seconds, %.1f %% off", rate, total, 100*off)
			} else {
				t.Logf("at %d: %.2f %% off", rate, 100*off)
			}
		}
	})
}

func TestAStreamHasSmallChunksAndMakesUpForShortDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		throttle := NewThrottle(Defaults())
		began := time.Now()
		for i := range chunksPerSecond {
			if i%8 == 0 {
				<-time.After(20 * time.Millisecond)
			}
			if err := Take(t.Context(), throttle.Out, throttle.ChunkBytes()); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); math.Abs(took.Seconds()-1) > 0.05 {
			t.Errorf("the chunks of one second took %v", took)
		}
	})
}
