package compare

import (
	"encoding/xml"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

func TestPlotHasLinearThroughputAndLogarithmicLatency(t *testing.T) {
	r := newResult(Options{Plot: "plot.svg"}, 1)
	for i := range curveCallers {
		times := timing.Summary{P50: 10 * time.Millisecond, P99: 100 * time.Millisecond}
		r.curves[0].turns[i] = []timing.Result{{Totals: timing.Totals{Measured: 1000 * (i + 1)}, Latency: times, Elapsed: time.Second}}
	}
	var svg struct {
		Lines []struct {
			Points string `xml:"points,attr"`
		} `xml:"g>polyline"`
	}
	if err := xml.Unmarshal(r.SVG(), &svg); err != nil || len(svg.Lines) != 2 {
		t.Fatalf("%d lines, error %v", len(svg.Lines), err)
	}
	// The axis runs from 1 ms to 100 ms, so p50 is in the middle and p99 at the top.
	for i, want := range []string{"57,190 114,190 171,190 228,190 285,190", "57,80 114,80 171,80 228,80 285,80"} {
		if got := svg.Lines[i].Points; got != want {
			t.Errorf("panel %d has %s, want %s", i, got, want)
		}
	}
	checkText(t, r, "ClusterKit 64 4,000 10ms 100ms")
}
