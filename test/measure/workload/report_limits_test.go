package workload

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// runWithFailures runs a load in which every operation takes a millisecond, and every nth write fails.
func runWithFailures(t *testing.T, mix string, nth int, failure error) *Result {
	cfg := Defaults()
	cfg.Keys, cfg.Clients, cfg.Duration = 10, 1, 2*time.Second
	writes := -cfg.Keys
	store := target.NewMemory()
	store.Intercept = func(_ context.Context, op target.Op, execute func(target.Op) (target.Result, error)) (target.Result, error) {
		<-time.After(time.Millisecond)
		if op.Kind == target.Set {
			writes++
			if writes > 0 && writes%nth == 0 {
				return target.Result{}, failure
			}
		}
		return execute(op)
	}
	var err error
	if cfg.Mix, err = FindMix(Custom, mix); err != nil {
		t.Fatal(err)
	}
	result, err := Run(t.Context(), cfg, store)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestFailedOperationsCountAgainstLimits(t *testing.T) {
	p99 := CheckLimits{P99: 200 * time.Millisecond, Failures: -1}
	stall := CheckLimits{Unavailable: time.Minute, Failures: -1}
	for _, tc := range []struct {
		mix     string
		nth     int
		limits  CheckLimits
		problem string
	}{
		{"read=1,update=1", 1, p99, "no update succeeded"},
		{"read=300,update=1", 1, p99, "no update succeeded"},
		{"update=1", 50, p99, "did not succeed"},
		{"update=1", 200, p99, ""},
		{"read=1,update=1", 1, stall, "no write succeeded"},
		{"read=1", 1, stall, ""},
		{"update=1", 50, stall, ""},
	} {
		for _, failure := range []error{context.DeadlineExceeded, &target.FailedError{Err: errors.New("rejected")}} {
			synctest.Test(t, func(t *testing.T) {
				result := runWithFailures(t, tc.mix, tc.nth, failure)
				r := Report{Load: result, Checks: ChecksOf(result, tc.limits)}
				if r.Passed() != (tc.problem == "") || !strings.Contains(r.Reason(), tc.problem) {
					t.Errorf("%+v with %q: passed: %v, %s", tc, failure, r.Passed(), r.Reason())
				}
			})
		}
	}
}

func TestNoLimitPassesWithoutData(t *testing.T) {
	for _, c := range ChecksOf(&Result{}, CheckLimits{P99: time.Hour, Unavailable: time.Hour, Failures: 1}) {
		if c.Passed {
			t.Errorf("%+v", c)
		}
	}
}
