package links

import (
	"testing"
	"time"
)

func TestStallsFollowTheDelayOfTheTicks(t *testing.T) {
	var s stalls
	now := time.Unix(0, 0)
	// Equal delays leave the time between two ticks as it is.
	for _, delay := range []time.Duration{0, 30 * ms, 200 * ms, 0} {
		for range len(s.late) + 1 {
			now = s.tick(now).Add(delay)
		}
		if got := s.longest(now); got != delay {
			t.Errorf("with ticks that are %v late, the stall is %v", delay, got)
		}
	}
	if got := s.longest(now.Add(time.Second)); got != time.Second {
		t.Errorf("a second after a tick was due, the stall is %v", got)
	}
}
