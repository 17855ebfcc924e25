package main

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/memory"
)

func TestGCPercentFollowsTheAllocationsWithinTheBudget(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name            string
		budget          memory.Budget
		live, allocated int64
		elapsed         time.Duration
		want            int
	}{
		{"idle", 8192 * mib, 40 * mib, mib, time.Second, 35},
		{"brief burst", 8192 * mib, 40 * mib, 50 * mib, 100 * time.Millisecond, 35},
		{"busy", 8192 * mib, 40 * mib, 100 * mib, time.Second, 100},
		{"very busy", 8192 * mib, 40 * mib, 1000 * mib, time.Second, 200},
		{"large heap", 8192 * mib, 400 * mib, 1000 * mib, time.Second, 35},
		{"small budget", 256 * mib, 40 * mib, 1000 * mib, time.Second, 35},
	} {
		var tuner gcTuner
		tuner.maxGarbage.Store(c.budget.Garbage())
		tuner.observe(heapSample{at: time.Time{}.Add(c.elapsed), allocated: c.allocated})
		if got := tuner.percent(c.live); got != c.want {
			t.Errorf("%s: GOGC is %d, want %d", c.name, got, c.want)
		}
	}
}
