package workload

import (
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// shownViolations is the maximum number of violations that are listed.
const shownViolations = 10

// WriteText writes the report for a terminal.
func (r *Report) WriteText(w io.Writer) error {
	if err := r.writeTable(w); err != nil {
		return err
	}
	l := r.Load
	line := func(subject, format string, args ...any) {
		fmt.Fprintf(w, "%-11s %s\n", subject, fmt.Sprintf(format, args...))
	}
	for _, note := range l.Notes {
		line("note", "%s", note)
	}
	if l.Generator.Limit != "" {
		line("limit", "%s", l.Generator.Limit)
	}
	if l.Generator.Unsent > 0 {
		line("not sent", "%d scheduled operations", l.Generator.Unsent)
	}
	if r.showsStalls() {
		line("write stall", "writes to some or all keys stalled for up to %v", timing.Round(l.Unavailable()))
	}
	if l.Failures.Failed != nil {
		line("failed", "last error: %v", l.Failures.Failed)
	}
	if l.Failures.Unknown != nil {
		line("unknown", "last error: %v", l.Failures.Unknown)
	}
	for _, f := range r.Faults {
		line("fault", "%s, %v after the start, for %v", f.Name, timing.Round(f.From.Sub(l.Start)), timing.Round(f.To.Sub(f.From)))
	}
	line("read back", "%s", l.Finding())
	for i, v := range l.Violations.First {
		if i == shownViolations {
			line("", "and %d more", l.Violations.Total()-i)
			break
		}
		line("", "%s", v)
	}
	for _, c := range r.Checks[min(1, len(r.Checks)):] {
		result := "passed"
		if !c.Passed {
			result = "FAILED"
		}
		line("check", "%s: %s, %s", c.Label, result, c.Explanation())
	}
	return nil
}

// writeTable writes the figures of each operation.
func (r *Report) writeTable(w io.Writer) error {
	l := r.Load
	fmt.Fprintf(w, "%-11s %v", "measured", timing.Round(l.Measured))
	if l.Fill.Elapsed > 0 {
		fmt.Fprintf(w, ", after %d keys were written in %v", l.Fill.Keys, timing.Round(l.Fill.Elapsed))
	}
	fmt.Fprintln(w)
	t := tabwriter.NewWriter(w, 0, 0, 3, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "\tops/s\tok\tfailed\tunknown\tmean\tp50\tp90\tp99\tp99.9\tmax\t")
	row := func(name string, s *timing.Statistics) {
		f := s.Latencies.Summary()
		fmt.Fprintf(t, "%s\t%.0f\t%d\t%d\t%d\t%v\t%v\t%v\t%v\t%v\t%v\t\n", name, l.Rate(s.OK), s.OK, s.Failed, s.Unknown,
			timing.Round(f.Mean), timing.Round(f.P50), timing.Round(f.P90), timing.Round(f.P99), timing.Round(f.P999), timing.Round(f.Max))
	}
	for _, o := range Operations {
		if s := l.Operations[o]; s != nil {
			row(string(o), s)
		}
	}
	if len(l.Operations) > 1 {
		row("all", &l.All)
	}
	return t.Flush()
}
