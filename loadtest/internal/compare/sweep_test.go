package compare

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

func TestSweepReportsOnlyConfirmedCliffs(t *testing.T) {
	o := SweepOptions{Sizes: []int{100, 400}, Depths: []int{1, 2, 3}}
	for _, tc := range []struct {
		name string
		axis Axis
		// rates has the result of each run, in order.
		rates []int
		// failedRun is the run with a failed request, counted from 1.
		failedRun int
		want      string
	}{
		{"a loss of a fifth", depthAxis, []int{100, 90, 80}, 0, ""},
		{"a gradual loss", depthAxis, []int{100, 85, 70, 100, 70, 100, 70}, 0, "depth 3 reaches 0.70 of depth 1"},
		{"one slow run", depthAxis, []int{100, 50, 100, 95, 100, 95, 100}, 0, ""},
		{"an outlier hides no cliff", depthAxis, []int{100, 200, 50, 60, 50, 60, 50, 100, 50, 100, 50}, 0, "depth 3 reaches 0.50 of depth 1"},
		{"sizes count bytes", sizeAxis, []int{100, 25}, 0, ""},
		{"a failed request", sizeAxis, []int{100, 100}, 2, "first: rejected"},
		{"load shedding", overloadAxis, []int{100, 50, 90}, 3, ""},
		{"a collapse", overloadAxis, []int{50, 100, 10, 100, 10, 100, 10}, 0, "offered 200/s reaches 0.10 of clients 1,000"},
	} {
		runs := 0
		w := sweep{out: io.Discard, measure: func(context.Context, point) (sample, error) {
			result := timing.Result{Totals: timing.Totals{Measured: tc.rates[runs], Acknowledged: tc.rates[runs]}, Elapsed: time.Second}
			runs++
			if runs == tc.failedRun {
				result.Add(timing.Totals{Failed: 1, FirstError: errors.New("rejected")})
			}
			return sample{Result: result}, nil
		}}
		if err := w.runSeries(t.Context(), o.newSeries(redisAPI, tc.axis, 0)); err != nil {
			t.Fatal(err)
		}
		got := strings.Join(w.findings, "\n")
		if runs != len(tc.rates) || !strings.HasSuffix(got, tc.want) || (got == "") != (tc.want == "") {
			t.Errorf("%s: %q after %d runs, want %q after %d", tc.name, got, runs, tc.want, len(tc.rates))
		}
	}
}
