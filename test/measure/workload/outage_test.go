package workload

import (
	"testing"
	"time"
)

// stall records a write that succeeds after d.
func stall(a *availability, d time.Duration) {
	a.begin(0)
	a.start = a.start.Add(-d)
	a.end(0, true)
}

func TestAStallAboveASmallLimitIsRecorded(t *testing.T) {
	a := newAvailability(time.Now(), 20*time.Millisecond)
	stall(a, 30*time.Millisecond)
	if got := a.outages(); len(got) != 1 {
		t.Errorf("got %v", got)
	}
}

func TestALongStallIsRecordedAfterManyShortOnes(t *testing.T) {
	a := newAvailability(time.Now(), 0)
	for range 3 * maxOutages {
		stall(a, notable)
	}
	stall(a, time.Hour)
	stall(a, notable)
	if got := a.outages(); len(got) != maxOutages || got[0].Duration() < time.Hour {
		t.Errorf("got %d stalls, and the longest is %v", len(got), got[0].Duration())
	}
}
