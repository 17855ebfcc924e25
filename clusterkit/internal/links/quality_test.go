package links

import (
	"testing"
	"time"
)

const ms = time.Millisecond

// pinged returns the quality after ten seconds, in which every nth ping has taken 200 ms longer.
func pinged(server string, roundTrip time.Duration, nth int, stall time.Duration) quality {
	var h history
	now := time.Unix(0, 0)
	for i := 1; i <= 200; i++ {
		now = now.Add(alertPings)
		took := roundTrip
		if nth > 0 && i%nth == 0 {
			took += 200 * ms
		}
		h = h.add(now, took, stall)
	}
	q := h.quality(now)
	q.server = server
	return q
}

func TestFindSlow(t *testing.T) {
	wasSlow := Report{Slow: []SlowLink{{Server: "b"}}}
	for name, tc := range map[string]struct {
		a, b   quality
		before Report
		want   bool
	}{
		"fast":                             {a: pinged("a", ms, 0, 0), b: pinged("b", 15*ms, 0, 0)},
		"delay":                            {a: pinged("a", ms, 0, 0), b: pinged("b", 25*ms, 0, 0), want: true},
		"a delay that is almost off":       {a: pinged("a", ms, 0, 0), b: pinged("b", 15*ms, 0, 0), before: wasSlow, want: true},
		"similar delay":                    {a: pinged("a", 100*ms, 0, 0), b: pinged("b", 190*ms, 0, 0)},
		"loss":                             {a: pinged("a", ms, 0, 0), b: pinged("b", ms, 10, 0), want: true},
		"rare loss":                        {a: pinged("a", ms, 0, 0), b: pinged("b", ms, 50, 0)},
		"similar loss":                     {a: pinged("a", ms, 30, 0), b: pinged("b", ms, 10, 0)},
		"a busy processor":                 {a: pinged("a", ms, 0, 0), b: pinged("b", ms, 2, 100*ms)},
		"a processor that is always busy":  {a: pinged("a", ms, 0, 0), b: pinged("b", 45*ms, 0, 40*ms)},
		"delay and a busy processor":       {a: pinged("a", ms, 0, 0), b: pinged("b", 100*ms, 0, 40*ms), want: true},
		"equal delay and a busy processor": {a: pinged("a", 100*ms, 0, 90*ms), b: pinged("b", 100*ms, 0, 0)},
	} {
		slow, _ := findSlow([]quality{tc.a, tc.b}, tc.before)
		if got := len(slow) == 1 && slow[0].Server == "b"; got != tc.want || len(slow) > 1 {
			t.Errorf("%s: %+v", name, slow)
		}
	}
}

func TestOneStallHidesNoDelay(t *testing.T) {
	var h history
	now := time.Unix(0, 0)
	for _, stall := range []time.Duration{ms, 300 * ms, ms} {
		now = now.Add(calmPings)
		h = h.add(now, 100*ms, stall)
	}
	if slow, _ := findSlow([]quality{pinged("a", ms, 0, 0), h.quality(now)}, Report{}); len(slow) != 1 {
		t.Errorf("the slow links are %+v", slow)
	}
}
