package links

import (
	"testing"
	"time"
)

const ms = time.Millisecond

// pinged returns the quality after ten seconds, in which every nth ping has taken 200 ms longer.
func pinged(server string, roundTrip time.Duration, nth int, stalled bool) quality {
	var h history
	now := time.Unix(0, 0)
	for i := 1; i <= 200; i++ {
		now = now.Add(alertPings)
		took := roundTrip
		if nth > 0 && i%nth == 0 {
			took += 200 * ms
		}
		h = h.add(now, took, stalled)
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
		"fast":                       {a: pinged("a", ms, 0, false), b: pinged("b", 15*ms, 0, false)},
		"delay":                      {a: pinged("a", ms, 0, false), b: pinged("b", 25*ms, 0, false), want: true},
		"a delay that is almost off": {a: pinged("a", ms, 0, false), b: pinged("b", 15*ms, 0, false), before: wasSlow, want: true},
		"similar delay":              {a: pinged("a", 100*ms, 0, false), b: pinged("b", 190*ms, 0, false)},
		"loss":                       {a: pinged("a", ms, 0, false), b: pinged("b", ms, 10, false), want: true},
		"rare loss":                  {a: pinged("a", ms, 0, false), b: pinged("b", ms, 50, false)},
		"similar loss":               {a: pinged("a", ms, 30, false), b: pinged("b", ms, 10, false)},
		"a busy processor":           {a: pinged("a", ms, 0, false), b: pinged("b", ms, 2, true)},
	} {
		slow, _ := findSlow([]quality{tc.a, tc.b}, tc.before)
		if got := len(slow) == 1 && slow[0].Server == "b"; got != tc.want || len(slow) > 1 {
			t.Errorf("%s: %+v", name, slow)
		}
	}
}
