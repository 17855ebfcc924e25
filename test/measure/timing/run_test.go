package timing

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func virtualSleep(d time.Duration) { <-time.After(d) }

// taking returns a request that succeeds after some time.
func taking(d time.Duration) func() error {
	return func() error {
		virtualSleep(d)
		return nil
	}
}

func TestOnlyRequestsOfTheMeasuredTimeMakeTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rejected := errors.New("rejected")
		steps := []struct {
			takes      time.Duration
			operations int
			err        error
		}{
			{500 * time.Millisecond, 1, nil}, // ends in the warm-up
			{time.Second, 10, nil},
			{time.Second, 100, rejected},
			{time.Minute, 1000, nil}, // ends after the measured time
		}
		client := func() (int, error) {
			step := steps[0]
			steps = steps[1:]
			virtualSleep(step.takes)
			return step.operations, step.err
		}
		got, err := Load{Clients: []Client{client}}.For(t.Context(), time.Second, 2*time.Second)
		want := Totals{Measured: 10, Acknowledged: 1011, Failed: 100, FirstError: rejected}
		if err != nil || got.Totals != want || got.Rate() != 5 {
			t.Errorf("%+v, %v; want %+v at a rate of 5", got, err, want)
		}
		if got.Latency.Max.Round(time.Second) != time.Minute || got.Latency.P50.Round(time.Second) != time.Second {
			t.Errorf("the latencies are %+v, want those of the measured request and of the last one", got.Latency)
		}
	})
}

func TestARunToCompletionCountsItsLastRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got, err := Load{Clients: Clients(2, taking(10*time.Second)), ToCompletion: true}.For(t.Context(), time.Hour, time.Second)
		if err != nil || got.Measured != 2 || got.Elapsed != 10*time.Second {
			t.Errorf("%+v, %v", got, err)
		}
	})
}

func TestOpenLoopDoesNotWaitForResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		load := Load{Clients: Clients(100, taking(50*time.Millisecond)), Rate: 1000, ToCompletion: true, sleep: virtualSleep}
		got, err := load.For(t.Context(), 0, 10*time.Second)
		if err != nil || got.Rate() < 990 || got.Rate() > 1000 {
			t.Errorf("%.0f requests per second, want 1000; error %v", got.Rate(), err)
		}
	})
}

// The server stalls for a second. The only client sends one request meanwhile, but 100 are due.
func TestAStallShowsInTheLatencyAndTheTimeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests int
		stalling := func() error {
			requests++
			if requests == 101 {
				virtualSleep(time.Second)
			}
			return nil
		}
		load := Load{Clients: Clients(1, stalling), Rate: 100, Timeline: new(Timeline), sleep: virtualSleep}
		began := time.Now()
		got, err := load.During(t.Context(), func() { virtualSleep(5 * time.Second) })
		if err != nil || got.Latency.P90.Round(100*time.Millisecond) != 500*time.Millisecond {
			t.Errorf("the latencies are %+v, want a p90 of 500ms; error %v", got.Latency, err)
		}
		at := func(seconds time.Duration) time.Time { return began.Add(seconds * time.Second) }
		for _, tc := range []struct {
			name      string
			got, want time.Duration
		}{
			{"the gap of the stall", load.Timeline.LongestGap(at(0), at(5)), 1010 * time.Millisecond},
			{"the gap after the stall", load.Timeline.LongestGap(at(3), at(4)), 10 * time.Millisecond},
			{"the gap after the end", load.Timeline.LongestGap(at(6), at(9)), 3 * time.Second},
			{"the slowest request of the stall", load.Timeline.Slowest(at(1), at(2)), time.Second},
			{"the slowest request before it", load.Timeline.Slowest(at(0), at(1)), 0},
		} {
			if tc.got.Round(time.Millisecond) != tc.want {
				t.Errorf("%s is %v, want %v", tc.name, tc.got, tc.want)
			}
		}
	})
}

func TestABrokenClientEndsAlone(t *testing.T) {
	for _, rate := range []float64{0, 100} {
		synctest.Test(t, func(t *testing.T) {
			var calls atomic.Int64
			broken := func() (int, error) {
				calls.Add(1)
				return 1, fmt.Errorf("write: %w", ErrBroken)
			}
			load := Load{Clients: append(Clients(1, taking(time.Millisecond)), broken), Rate: rate, sleep: virtualSleep}
			got, err := load.For(t.Context(), 0, time.Second)
			if err != nil || calls.Load() != 1 || got.Failed != 1 || got.Acknowledged < 99 {
				t.Errorf("rate %v: %d calls of the broken client, %+v, %v", rate, calls.Load(), got, err)
			}
		})
	}
}

func TestAnOpenLoopWithoutClientsLeftStillStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		load := Load{Clients: Clients(1, func() error { return ErrBroken }), Rate: 10_000, sleep: virtualSleep}
		if got, err := load.For(t.Context(), 0, time.Second); err != nil || got.Failed != 1 {
			t.Errorf("%+v, %v", got, err)
		}
	})
}

func TestAnInterruptedRunReturnsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		got, err := Load{Clients: Clients(1, taking(time.Millisecond))}.For(ctx, 0, time.Hour)
		if !errors.Is(err, context.DeadlineExceeded) || got.Elapsed != time.Second {
			t.Errorf("%+v, %v", got, err)
		}
	})
}
