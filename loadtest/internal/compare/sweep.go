package compare

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	// cliffRatio is the share of the best earlier point below which a point is a cliff.
	cliffRatio = 0.8
	// confirmRounds is the number of alternating runs that confirm a cliff.
	confirmRounds = 2
	// sweepColumns is the format of a line in the table of a series.
	sweepColumns = "  %-26s %9s %8s %8s %8s %9s %9s%s\n"
)

// SweepOptions configure a [Sweep].
type SweepOptions struct {
	// Binary, Env and Dir are as in [Options].
	Binary string
	Env    []string
	Dir    string
	// Each combination of an API, an axis and a round-trip time is one series.
	APIs []API
	Axes []Axis
	RTTs []time.Duration
	// Sizes, Depths and Clients are the points of the axes, in ascending order.
	Sizes, Depths, Clients []int
	// Reads selects GETs instead of SETs.
	Reads bool
	// Duration is the measured time of a point.
	Duration time.Duration
}

// sweep is the state of one [Sweep].
type sweep struct {
	measure func(context.Context, point) (sample, error)
	out     io.Writer
	// findings has a line for each cliff, and for each run with failed requests.
	findings []string
}

// scoredPoint is a point with the latest measurement of its [series.score].
type scoredPoint struct {
	point
	score float64
}

// Sweep measures all series, and prints each point as it is measured. It passes if
// there is no cliff, and no request has failed except under overload.
func Sweep(ctx context.Context, o SweepOptions, out io.Writer) (passed bool, err error) {
	fmt.Fprintln(out, describeMachine(o.Dir))
	fmt.Fprintln(out, "Each point has a new cluster. Memory is the peak of its three nodes together; anon omits mapped files.")
	w := sweep{measure: o.measure, out: out}
	for _, s := range o.allSeries() {
		if err := w.runSeries(ctx, s); err != nil {
			return false, fmt.Errorf("%s: %w", s.title, err)
		}
	}
	fmt.Fprintln(out)
	for _, finding := range w.findings {
		fmt.Fprintln(out, finding)
	}
	if len(w.findings) == 0 {
		fmt.Fprintln(out, "No cliffs.")
	}
	return len(w.findings) == 0, nil
}

func (w *sweep) runSeries(ctx context.Context, s series) error {
	fmt.Fprintf(w.out, "\n%s\n", s.title)
	fmt.Fprintf(w.out, sweepColumns, "", "keys/s", "MB/s", "p50", "p99", "RSS MiB", "anon MiB", "")
	var earlier []scoredPoint
	for _, p := range s.points {
		score, err := w.runPoint(ctx, s, p, "")
		if err != nil {
			return err
		}
		current := scoredPoint{p, score}
		if s.axis != overloadAxis {
			if err := w.checkCliff(ctx, s, earlier, &current); err != nil {
				return err
			}
		}
		earlier = append(earlier, current)
	}
	if s.axis == overloadAxis {
		return w.runOverload(ctx, s, slices.MinFunc(earlier, bestFirst))
	}
	return nil
}

func bestFirst(a, b scoredPoint) int { return cmp.Compare(b.score, a.score) }

// runOverload offers twice the peak throughput, and compares the successful throughput with that peak.
func (w *sweep) runOverload(ctx context.Context, s series, peak scoredPoint) error {
	if peak.score == 0 {
		return nil // all requests have failed, which is a finding already
	}
	p := peak.overloaded(peak.score)
	score, err := w.runPoint(ctx, s, p, "")
	if err != nil {
		return err
	}
	fmt.Fprintf(w.out, "  successful throughput is %.2f of the peak, with up to %d requests in flight\n", score/peak.score, p.clients)
	return w.checkCliff(ctx, s, []scoredPoint{peak}, &scoredPoint{p, score})
}

// checkCliff records a finding if current is too far below an earlier point, and stays so when both
// are measured again. If the best earlier point was an outlier, the next best one takes its place.
func (w *sweep) checkCliff(ctx context.Context, s series, earlier []scoredPoint, current *scoredPoint) error {
	slices.SortFunc(earlier, bestFirst)
	for i := range earlier {
		best := &earlier[i]
		if current.score >= cliffRatio*best.score {
			return nil
		}
		if err := w.remeasure(ctx, s, best, current); err != nil {
			return err
		}
		ratio := current.score / best.score
		verdict := fmt.Sprintf("%s reaches %.2f of %s", current.label, ratio, best.label)
		if ratio < cliffRatio {
			fmt.Fprintf(w.out, "  CLIFF: %s\n", verdict)
			w.findings = append(w.findings, fmt.Sprintf("CLIFF %s: %s", s.title, verdict))
			return nil
		}
		fmt.Fprintf(w.out, "  not confirmed: %s\n", verdict)
	}
	return nil
}

// remeasure replaces the scores of both points with the medians of alternating runs.
func (w *sweep) remeasure(ctx context.Context, s series, best, current *scoredPoint) error {
	var scores [2][]float64
	for range confirmRounds {
		for i, p := range []*scoredPoint{best, current} {
			if p.offeredRate > 0 {
				p.point = best.overloaded(best.score) // the peak has just been updated
			}
			score, err := w.runPoint(ctx, s, p.point, "  again ")
			if err != nil {
				return err
			}
			scores[i] = append(scores[i], score)
			p.score = timing.Median(scores[i])
		}
	}
	return nil
}

// runPoint measures a point, prints its line, and returns its score.
func (w *sweep) runPoint(ctx context.Context, s series, p point, prefix string) (float64, error) {
	m, err := w.measure(ctx, p)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", p.label, err)
	}
	var failures string
	if m.Failed > 0 {
		failures = printer.Sprintf("  %d of %d failed, first: %v", m.Failed, m.Failed+m.Acknowledged, m.FirstError)
	}
	if m.Acknowledged+m.Failed == 0 {
		w.findings = append(w.findings, fmt.Sprintf("FAILED %s: %s  no request was measured: raise --duration", s.title, p.label))
	}
	// In an open loop, a node may shed load, and the time of a caller includes its wait for the schedule.
	p50, p99 := "-", "-"
	if p.offeredRate == 0 {
		p50 = timing.Round(m.Latency.P50).String()
		p99 = timing.Round(m.Latency.P99).String()
		if m.Failed > 0 {
			w.findings = append(w.findings, fmt.Sprintf("FAILED %s: %s%s", s.title, p.label, failures))
		}
	}
	megabytes := m.Rate() * float64(p.valueBytes) / 1e6
	fmt.Fprintf(w.out, sweepColumns, prefix+p.label, number(m.Rate()), number(megabytes), p50, p99,
		printer.Sprint(m.peak.Resident>>20), printer.Sprint(m.peak.Anonymous>>20), failures)
	return s.score(p, m), nil
}
