package sleep

import (
	"math"
	"testing"
	"time"
)

func TestABackoffDoublesUpToItsMaximum(t *testing.T) {
	backoff := Backoff{Min: 3, Max: 20}
	var delay time.Duration
	for n, want := range []time.Duration{3, 6, 12, 20, 20} {
		delay = backoff.Next(delay)
		if delay != want || backoff.Doubled(n) != want {
			t.Errorf("delay %d: Next returns %v and Doubled %v, want %v", n, delay, backoff.Doubled(n), want)
		}
	}
	if first, last := backoff.Doubled(-1), backoff.Doubled(math.MaxInt); first != backoff.Min || last != backoff.Max {
		t.Errorf("the extreme counts give %v and %v", first, last)
	}
}
