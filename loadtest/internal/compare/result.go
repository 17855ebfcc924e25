package compare

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"golang.org/x/text/language"
	"golang.org/x/text/message"

	"github.com/skshohagmiah/clusterkit/loadtest/internal/workers"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// Result has the measurements for one number of keys.
type Result struct {
	options Options
	keys    int
	rows    []row
	// turns and memory have one entry for each round.
	turns  map[load][]timing.Result
	memory map[system][]timing.Memory
	// idleCores is the CPU use of kvstore without requests.
	idleCores float64
	// valkeyVersion is empty unless Valkey has run.
	valkeyVersion string
	// redisVersion is empty unless Redis has run.
	redisVersion string
	// libraries has those of the selected rows.
	libraries map[*workers.Library]foundLibrary
	sizes     []*sizeRow
	space     space
	// curves is empty without a plot.
	curves []*curve
}

func newResult(o Options, keys int) *Result {
	selected := slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !slices.Contains(o.Groups, r.group) })
	if o.Earlier != "" {
		selected = againstEarlier(selected)
	}
	return &Result{
		options: o, keys: keys, rows: selected, curves: newCurves(o),
		turns: map[load][]timing.Result{}, memory: map[system][]timing.Memory{}, libraries: map[*workers.Library]foundLibrary{},
	}
}

func (r *Result) shows(group string) bool { return slices.Contains(r.options.Groups, group) }

// missing returns what the table says about a row whose servers are not available, and ""
// for other rows.
func (r *Result) missing(row row) string {
	library := r.libraries[row.load.command.library()]
	switch {
	case library.err != nil:
		return "NOT RUN: " + library.err.Error()
	case row.baseline.system == oneRedis && r.options.Redis == "":
		return noRedis
	case row.baseline.system.isValkey() && r.options.Valkey == "":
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
		if t := r.total(l); t.Failed > 0 {
			sent := t.Acknowledged + t.Failed
			percent := 100 * float64(t.Failed) / float64(sent)
			lines = append(lines, printer.Sprintf("FAILED %s: %d of %d operations (%.1f %%), first: %v", l, t.Failed, sent, percent, t.FirstError))
		}
	}
	slices.Sort(lines)
	return lines
}

// total returns the operations of a load in all rounds.
func (r *Result) total(l load) timing.Totals {
	var sum timing.Totals
	for _, t := range r.turns[l] {
		sum.Add(t.Totals)
	}
	return sum
}

const (
	noValkey = "NOT RUN: requires --valkey"
	noEtcd   = "NOT RUN: requires --etcd"
	noRedis  = "NOT RUN: requires --redis"
)

// WriteText writes the medians of the rounds as a table, followed by the failures.
func (r *Result) WriteText(w io.Writer) error {
	var b strings.Builder
	b.WriteString(printer.Sprintf("\n%d keys, %d B, medians of %d × %v. CPU is total server CPU seconds per 100,000 operations.\n", r.keys, r.options.ValueBytes, r.options.Rounds, r.options.Duration))
	fmt.Fprintf(&b, "%s\n\n", strings.Join(r.conditions(), "\n"))
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	if len(r.rows) > 0 {
		fmt.Fprintln(table, "A to B\tA/s\tB/s\tratio\tratio range\tCPU A\tCPU B\tCPU ratio")
	}
	for _, row := range r.rows {
		if r.missing(row) != "" {
			fmt.Fprintf(table, "%s\t-\t-\t-\t-\t-\t-\t%s\n", row.title, r.missing(row))
			continue
		}
		fmt.Fprintf(table, "%s\t%s\n", row.title, strings.Join(r.cells(row), "\t"))
	}
	_ = table.Flush() // writing to memory cannot fail
	if r.shows(headlineGroup) {
		r.writeHeadline(&b)
	}
	if len(r.curves) > 0 {
		r.writeCurves(&b)
	}
	if r.shows(latencyGroup) && len(r.turns) > 0 {
		r.writeLatencies(&b)
	}
	if r.shows(sizesGroup) {
		r.writeSizes(&b)
	}
	var after []string
	if r.shows(turnoverGroup) {
		after = append(after, r.spaceLine())
	}
	if r.shows(idleGroup) {
		after = append(after, fmt.Sprintf("idle CPU usage of kvstore: %.1f %% of a core", 100*r.idleCores))
	}
	if after = slices.Concat(after, r.memoryLines(), r.failures()); len(after) > 0 {
		fmt.Fprintf(&b, "\n%s\n", strings.Join(after, "\n"))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// conditions returns the lines that say how the figures were measured.
func (r *Result) conditions() []string {
	o := r.options
	lines := []string{fmt.Sprintf("Each run has %v of warm-up, and %d clients unless the workload sets its own number.", o.WarmUp, o.Callers)}
	lines = append(lines, describeMachine(o.Dir))
	if len(o.Env) > 0 {
		lines = append(lines, "Node settings: "+strings.Join(o.Env, " ")+".")
	}
	if r.valkeyVersion != "" {
		lines = append(lines, "Valkey "+r.valkeyVersion+" has appendfsync always and WAIT 2, so a SET is on three disks.")
	}
	if r.shows(headlineGroup) && o.Etcd != "" {
		lines = append(lines, "etcd has three members, so a SET is on at least two disks. Its GETs are linearizable.")
	}
	for _, row := range r.rows {
		if library, used := r.libraries[row.load.command.library()]; used && r.missing(row) == "" {
			lines = append(lines, fmt.Sprintf("%s has one producer and one worker. Redis %s has appendfsync always and no replica.", library, r.redisVersion))
		}
	}
	return lines
}

// cells returns the figures of a row. A row with failures has no ratio.
func (r *Result) cells(row row) []string {
	a, b := r.each(row.load, timing.Result.Rate), r.each(row.baseline, timing.Result.Rate)
	ratio, spread := "FAILED", "-"
	if r.total(row.load).Failed+r.total(row.baseline).Failed == 0 {
		ratios := make([]float64, len(a))
		for i := range a {
			ratios[i] = a[i] / b[i]
		}
		ratio, spread = format("%.2f", timing.Median(a)/timing.Median(b)), format("%.2f", slices.Min(ratios))+" to "+format("%.2f", slices.Max(ratios))
	}
	cpu := func(t timing.Result) float64 { return t.Per100k(t.ServerCPU) }
	cpuA := timing.Median(r.each(row.load, cpu))
	cpuB := timing.Median(r.each(row.baseline, cpu))
	return []string{number(timing.Median(a)), number(timing.Median(b)), ratio, spread, seconds(cpuA), seconds(cpuB), format("%.2f", cpuA/cpuB)}
}

// writeLatencies writes a table with the times of the requests of each load.
func (r *Result) writeLatencies(b *strings.Builder) {
	table := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nrequest latency\tp50\tp99.9\tmax")
	byName := func(a, b load) int { return cmp.Compare(a.String(), b.String()) }
	round := func(nanos float64) time.Duration { return timing.Round(time.Duration(nanos)) }
	for _, l := range slices.SortedFunc(maps.Keys(r.turns), byName) {
		p50 := timing.Median(r.each(l, func(t timing.Result) float64 { return float64(t.Latency.P50) }))
		p999 := timing.Median(r.each(l, func(t timing.Result) float64 { return float64(t.Latency.P999) }))
		longest := slices.Max(r.each(l, func(t timing.Result) float64 { return float64(t.Latency.Max) }))
		fmt.Fprintf(table, "%s\t%v\t%v\t%v\n", l, round(p50), round(p999), round(longest))
	}
	_ = table.Flush() // writing to memory cannot fail
}

func (r *Result) memoryLines() []string {
	if !r.shows(memoryGroup) {
		return nil
	}
	var lines []string
	for _, sys := range []system{kvstore, secured, valkey} {
		if resident, anonymous := r.mebibytes(sys); len(resident) > 0 {
			lines = append(lines, printer.Sprintf("resident memory of %s: %.0f MiB (%.0f to %.0f), %.0f MiB without mapped files",
				sys, timing.Median(resident), slices.Min(resident), slices.Max(resident), timing.Median(anonymous)))
		}
	}
	ours, _ := r.mebibytes(kvstore)
	theirs, _ := r.mebibytes(valkey)
	if len(theirs) == 0 {
		return append(lines, "resident memory of valkey: "+noValkey)
	}
	return append(lines, "resident memory, kvstore to valkey: "+format("%.2f", timing.Median(ours)/timing.Median(theirs)))
}

// mebibytes returns the memory of a system after each round.
func (r *Result) mebibytes(sys system) (resident, anonymous []float64) {
	for _, m := range r.memory[sys] {
		resident = append(resident, float64(m.Resident)/(1<<20))
		anonymous = append(anonymous, float64(m.Anonymous)/(1<<20))
	}
	return resident, anonymous
}

// each returns a figure of each turn of a load.
func (r *Result) each(l load, figure func(timing.Result) float64) []float64 {
	var figures []float64
	for _, t := range r.turns[l] {
		figures = append(figures, figure(t))
	}
	return figures
}

// printer writes numbers with commas between the thousands.
var printer = message.NewPrinter(language.English)

// seconds formats a CPU time.
func seconds(x float64) string {
	if x < 10 {
		return format("%.2f", x)
	}
	return number(x)
}

// number formats a rate.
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
