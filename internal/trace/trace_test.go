package trace

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const ms = time.Millisecond

func show(waits []Wait) string {
	var parts []string
	for _, w := range waits {
		parts = append(parts, fmt.Sprintf("%s@%s=%v", w.Kind, w.Node, w.Took))
	}
	return strings.Join(parts, " ")
}

func TestWaitsAddUpToTheDuration(t *testing.T) {
	for name, tc := range map[string]struct {
		record func(r *Request)
		want   string
	}{
		"without a wait": {func(*Request) {}, "execution@=100ms"},
		"one cause twice": {func(r *Request) {
			r.Add(Cause{Kind: Lock}, 30*ms)
			r.Add(Cause{Kind: Lock}, 30*ms)
		}, "lock@=60ms execution@=40ms"},
		"overlapping waits": {func(r *Request) {
			r.Add(Cause{Scan, "b"}, 40*ms)
			r.Add(Cause{Scan, "a"}, 90*ms)
		}, "scan@a=90ms scan@b=10ms"},
		"more causes than room": {func(r *Request) {
			for i := range 8 {
				r.Add(Cause{Scan, fmt.Sprint(i)}, time.Duration(i+1)*ms)
			}
			r.Add(Cause{Kind: Fsync}, 64*ms)
		}, "fsync@=64ms scan@7=8ms scan@6=7ms scan@5=6ms other@=6ms scan@4=5ms scan@3=4ms"},
		"explained by the primary": {func(r *Request) {
			r.AddExplained(Cause{Forward, "a"}, 100*ms, []Wait{{Cause{Follower, "b"}, 70 * ms}, {Cause{Kind: Lock}, 20 * ms}})
		}, "follower@b=70ms lock@a=20ms forward@a=10ms"},
		"explained for longer than it was awaited": {func(r *Request) {
			r.AddExplained(Cause{Forward, "a"}, 60*ms, []Wait{{Cause{Kind: Fsync}, time.Second}, {Cause{Kind: Lock}, ms}})
		}, "fsync@a=60ms execution@=40ms"},
		"a kind of a later release": {func(r *Request) { r.Add(Cause{Kind: 200}, 100*ms) }, "other@=100ms"},
		"after a reset": {func(r *Request) {
			r.Add(Cause{Kind: Lock}, 30*ms)
			r.Reset()
		}, "execution@=100ms"},
	} {
		var r Request
		tc.record(&r)
		if got := show(r.Waits(100 * ms)); got != tc.want {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
}

func TestHelperExplainsOnlySlowOrCostlyWork(t *testing.T) {
	for _, tc := range []struct {
		works, waits time.Duration
		want         string
	}{
		{ms, 20 * ms, ""},
		{ms, 30 * ms, "commit@=30ms execution@=1ms"},
		{6 * ms, ms, "execution@=6ms commit@=1ms"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var first, second Helper
			first.Start(25 * ms)
			<-time.After(tc.waits)
			first.Add(Cause{Kind: Commit}, tc.waits)
			second.Continue(&first)
			second.Start(25 * ms)
			<-time.After(tc.works)
			if took, waits := second.Explain(); took != tc.works+tc.waits || show(waits) != tc.want {
				t.Errorf("%v: %q, want %q", took, show(waits), tc.want)
			}
		})
	}
}

func TestRecordingAllocatesNothing(t *testing.T) {
	var h Helper
	var none *Request
	h.Start(Never)
	allocations := testing.AllocsPerRun(100, func() {
		for kind := range Publish {
			h.SinceOn(kind, "node", time.Now())
			none.Since(kind, time.Now())
		}
		h.AddExplained(Cause{Forward, "node"}, ms, nil)
		h.Reset()
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
