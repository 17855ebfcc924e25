package bulk

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

func TestThrottleKeepsItsRateWithSmallPages(t *testing.T) {
	for name, c := range map[string]struct {
		rate, valueBytes, values int
		latency                  time.Duration
		maxPageBytes             int
	}{
		"small values": {8 << 20, 256, 20_000, time.Millisecond, 40 << 10},
		"large values": {8 << 20, 64 << 10, 100, time.Millisecond, 128 << 10},
		"slow link":    {1 << 20, 256, 20_000, 80 * time.Millisecond, 128 << 10},
		"huge values":  {64 << 10, 4 << 20, 3, time.Millisecond, 4 << 20},
	} {
		synctest.Test(t, func(t *testing.T) {
			throttle := NewThrottle(int64(c.rate))
			record := Record{Value: make([]byte, c.valueBytes)}
			scan := func(yield func(Record, error) bool) {
				for left := c.values; left > 0; {
					before := time.Now()
					items, err := throttle.NextPage(t.Context())
					items = min(items, left, max(1, kvwire.MaxScanBytes/c.valueBytes))
					if pause := time.Since(before); pause > maxPause || items*c.valueBytes > c.maxPageBytes {
						t.Fatalf("%s: a page of %d items after %v", name, items, pause)
					}
					<-time.After(c.latency)
					for range items {
						yield(record, err)
					}
					left -= items
				}
			}
			began := time.Now()
			throttle.meter(t.Context(), scan)(func(Record, error) bool { return true })
			share := float64(c.values*c.valueBytes) / time.Since(began).Seconds() / float64(c.rate)
			if share < 0.95 || share > 1.01 {
				t.Errorf("%s: the scan ran at %.2f of its rate", name, share)
			}
		})
	}
}
