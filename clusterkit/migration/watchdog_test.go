package migration

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestWatchdogTellsWaitingFromStuck(t *testing.T) {
	running := Facts{Needed: true, Slot: true, Primary: "a", Source: "a"}
	silent := running
	silent.Silent = time.Minute
	for _, tc := range []struct {
		name  string
		facts Facts
		after time.Duration
		// step is the progress in each second.
		step  uint64
		share float64
		want  string
	}{
		{name: "running", facts: running, after: time.Hour, step: 1},
		{name: "paused", facts: Facts{Needed: true, Paused: true, Unwritten: "no space"}, after: time.Hour},
		{name: "queued", facts: Facts{Needed: true}, after: time.Hour},
		{name: "busy source", facts: Facts{Needed: true, Slot: true, Busy: true}, after: time.Hour},
		{name: "throttled", facts: silent, after: time.Hour, share: 1024},
		{name: "briefly without space", facts: Facts{Needed: true, Unwritten: "no space"}, after: stuckAfter - time.Second},
		{name: "without space", facts: Facts{Needed: true, Unwritten: "no space"}, after: stuckAfter, share: 1024, want: "no progress for 30s: no space"},
		{name: "without a lease", facts: Facts{Primary: "a", NoLease: true}, after: time.Minute, want: "holds no lease"},
		{name: "briefly silent", facts: silent, after: stuckAfter},
		{name: "silent", facts: silent, after: 3 * time.Minute, share: 32 << 20, want: `the phase "copying snapshot"`},
	} {
		var w Watchdog
		var bytes uint64
		for now := time.Second; now <= tc.after; now += time.Second {
			bytes += tc.step
			w.Observe(now, bytes, 0)
			w.Excuse(now, tc.facts)
		}
		if got := w.Stuck(tc.after, tc.facts, tc.share); (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestWatchdogCountsAttemptsThatGetNoFurther(t *testing.T) {
	queued := Facts{Needed: true}
	var w Watchdog
	var now time.Duration
	attempt := func(bytes uint64) (cause string) {
		now += stuckAfter
		w.Observe(now, 0, 0)
		w.Observe(now, bytes, 0)
		w.Failed(now, errors.New("bad digest"))
		w.Excuse(now, queued)
		return w.Stuck(now, queued, 0)
	}
	for i, bytes := range []uint64{10, 20, 30, 40, 40} {
		if cause := attempt(bytes); cause != "" {
			t.Errorf("attempt %d: %s", i, cause)
		}
	}
	if cause := attempt(40); cause != "3 attempts have failed: bad digest" {
		t.Errorf("got %q", cause)
	}
	w.Observe(now, 40, 7)
	if cause := w.Stuck(now, queued, 0); cause != "" {
		t.Errorf("after the log has advanced: %s", cause)
	}
}
