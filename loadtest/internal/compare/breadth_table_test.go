package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// outcome has the runs of a row, in the order of the rounds.
type outcome struct {
	name   string
	peer   system
	runs   map[role][]timing.Result
	failed bool
}

var peerNames = map[system]string{valkey: "Valkey, WAIT 2", singleValkey: "Valkey", etcd: "etcd", onPrimary: "on the primary"}

func cpuMicros(r timing.Result) float64 { return 1e6 * r.ServerCPU / float64(r.Measured) }

// median is NaN for a party that has not run, and for a row that has failed.
func (o *outcome) median(of role, figure func(timing.Result) float64) float64 {
	if o.failed || len(o.runs[of]) == 0 {
		return math.NaN()
	}
	var values []float64
	for _, run := range o.runs[of] {
		values = append(values, figure(run))
	}
	return timing.Median(values)
}

// ratio divides our median by that of another party.
func (o *outcome) ratio(to role, figure func(timing.Result) float64) float64 {
	return o.median(ours, figure) / o.median(to, figure)
}

// cells returns the throughput and the CPU time of a party.
func (o *outcome) cells(of role) []string {
	return []string{number(o.median(of, timing.Result.Rate)), timing.Format(o.median(of, cpuMicros), "")}
}

// ratioCells returns the ratio of the throughput with its range in the rounds, and that of the CPU time.
func (o *outcome) ratioCells(to role) []string {
	if o.failed {
		return []string{"FAILED", "-"}
	}
	var ratios []float64
	for i, run := range o.runs[to] {
		ratios = append(ratios, o.runs[ours][i].Rate()/run.Rate())
	}
	throughput := format("%.2f", o.ratio(to, timing.Result.Rate))
	if len(ratios) > 1 {
		throughput += fmt.Sprintf(" (%.2f to %.2f)", slices.Min(ratios), slices.Max(ratios))
	}
	return []string{throughput, format("%.2f", o.ratio(to, cpuMicros))}
}

// table returns the rows in Markdown, with the lowest ratio to the peer first.
func (b *breadth) table() string {
	slices.SortStableFunc(b.outcomes, func(x, y *outcome) int {
		return cmp.Compare(x.ratio(peer, timing.Result.Rate), y.ratio(peer, timing.Result.Rate))
	})
	header := []string{"Operation", "Requests/s", "CPU µs", "Peer", "Requests/s", "CPU µs", "Ratio", "CPU ratio"}
	if b.Earlier != "" {
		header = append(header, "Baseline/s", "CPU µs", "Ratio", "CPU ratio")
	}
	lines := [][]string{header, slices.Repeat([]string{"---"}, len(header))}
	for _, o := range b.outcomes {
		cells := slices.Concat([]string{o.name}, o.cells(ours), []string{peerNames[o.peer]}, o.cells(peer), o.ratioCells(peer))
		if b.Earlier != "" {
			cells = slices.Concat(cells, o.cells(baseline), o.ratioCells(baseline))
		}
		lines = append(lines, cells)
	}
	var text strings.Builder
	fmt.Fprintf(&text, "\nMedians of %d × %v. CPU time is that of all servers for one request. Ratios are ours to theirs.\n%v\n\n", b.Rounds, b.Duration, b.inputs)
	for _, cells := range lines {
		fmt.Fprintf(&text, "| %s |\n", strings.Join(cells, " | "))
	}
	fmt.Fprintf(&text, "\nResident memory in MiB, at the end of each section: %s.\n", strings.Join(b.memory, "; "))
	return text.String()
}
