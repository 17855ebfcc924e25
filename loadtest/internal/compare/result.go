package compare

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"golang.org/x/text/language"
	"golang.org/x/text/message"

	loadgen "github.com/skshohagmiah/clusterkit/loadtest/internal/load"
)

// Result has the measurements for one number of keys.
type Result struct {
	options    Options
	keys       int
	rows       []row
	showMemory bool
	// turns and memory have one entry for each round. Memory is in bytes.
	turns  map[load][]turn
	memory map[system][]float64
}

func newResult(o Options, keys int) *Result {
	return &Result{
		options: o, keys: keys,
		rows:       slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !slices.Contains(o.Groups, r.group) }),
		showMemory: slices.Contains(o.Groups, memoryGroup),
		turns:      map[load][]turn{}, memory: map[system][]float64{},
	}
}

// missing returns what the table says about a row whose servers are not available, and ""
// for other rows.
func (r *Result) missing(row row) string {
	switch {
	case row.baseline.system == valkey && r.options.Valkey == "":
		return noValkey
	case row.baseline.system == etcd && r.options.Etcd == "":
		return noEtcd
	default:
		return ""
	}
}

// Failed reports whether any operation failed, missed a key or read a wrong value.
func (r *Result) Failed() bool { return len(r.failures()) > 0 }

// failures returns a line for each load in which an operation failed.
func (r *Result) failures() []string {
	var lines []string
	for l := range r.turns {
		if t := r.total(l); t.failed > 0 {
			lines = append(lines, printer.Sprintf("FAILED %s: %d of %d operations, first: %v", l, t.failed, t.failed+t.succeeded, t.firstError))
		}
	}
	slices.Sort(lines)
	return lines
}

// total returns the operations of a load in all rounds.
func (r *Result) total(l load) turn {
	var sum turn
	for _, t := range r.turns[l] {
		sum.succeeded += t.succeeded
		sum.addFailures(t)
	}
	return sum
}

const (
	noValkey = "NOT RUN: name a Valkey with --valkey"
	noEtcd   = "NOT RUN: name an etcd with --etcd"
)

// WriteText writes the medians of the rounds as a table, followed by the failures.
func (r *Result) WriteText(w io.Writer) error {
	var b strings.Builder
	b.WriteString(printer.Sprintf("\n%d keys, %d B, medians of %d × %v. CPU is seconds of all servers per 100,000 operations.\n\n", r.keys, valueBytes, r.options.Rounds, r.options.Duration))
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	if len(r.rows) > 0 {
		fmt.Fprintln(table, "A to B\tA/s\tB/s\tratio\tin the rounds\tCPU A\tCPU B")
	}
	var after []string
	for _, row := range r.rows {
		switch {
		case r.missing(row) != "":
			fmt.Fprintf(table, "%s\t-\t-\t-\t-\t-\t%s\n", row.title, r.missing(row))
		case len(row.loads()) == 1:
			after = append(after, row.title+": "+r.latency(row.load))
		default:
			fmt.Fprintf(table, "%s\t%s\n", row.title, strings.Join(r.cells(row), "\t"))
		}
	}
	_ = table.Flush() // writing to memory cannot fail
	if after = slices.Concat(after, r.memoryLines(), r.failures()); len(after) > 0 {
		fmt.Fprintf(&b, "\n%s\n", strings.Join(after, "\n"))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// cells returns the figures of a row. A row with failures has no ratio.
func (r *Result) cells(row row) []string {
	a, b := r.each(row.load, turn.rate), r.each(row.baseline, turn.rate)
	ratio, spread := "FAILED", "-"
	if r.total(row.load).failed+r.total(row.baseline).failed == 0 {
		ratios := make([]float64, len(a))
		for i := range a {
			ratios[i] = a[i] / b[i]
		}
		ratio, spread = format("%.2f", median(a)/median(b)), format("%.2f", slices.Min(ratios))+" to "+format("%.2f", slices.Max(ratios))
	}
	cpu := func(t turn) float64 { return t.per100k(t.serverCPU) }
	return []string{number(median(a)), number(median(b)), ratio, spread, number(median(r.each(row.load, cpu))), number(median(r.each(row.baseline, cpu)))}
}

// latency returns the mean time of an operation of a load with one caller.
func (r *Result) latency(l load) string {
	if r.total(l).failed > 0 {
		return "FAILED"
	}
	return loadgen.Round(time.Duration(float64(time.Second) / median(r.each(l, turn.rate)))).String()
}

func (r *Result) memoryLines() []string {
	if !r.showMemory {
		return nil
	}
	var lines []string
	for _, sys := range []system{kvstore, secured, valkey} {
		if rounds := r.memory[sys]; len(rounds) > 0 {
			lines = append(lines, printer.Sprintf("resident memory of %s: %.0f MiB (%.0f to %.0f)", sys, median(rounds)/(1<<20), slices.Min(rounds)/(1<<20), slices.Max(rounds)/(1<<20)))
		} else if sys == valkey {
			lines = append(lines, "resident memory of valkey: "+noValkey)
		}
	}
	return lines
}

// each returns a figure of each turn of a load.
func (r *Result) each(l load, figure func(turn) float64) []float64 {
	var figures []float64
	for _, t := range r.turns[l] {
		figures = append(figures, figure(t))
	}
	return figures
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// printer writes numbers with commas between the thousands.
var printer = message.NewPrinter(language.English)

// number formats a rate or a CPU time.
func number(x float64) string {
	if x < 100 {
		return format("%.1f", x)
	}
	return format("%.0f", x)
}

// format formats x with a verb. It returns "-" for the result of a division by zero.
func format(verb string, x float64) string {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return "-"
	}
	return printer.Sprintf(verb, x)
}
