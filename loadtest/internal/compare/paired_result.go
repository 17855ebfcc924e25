package compare

import (
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// PairedResult is the result of [RunPaired].
type PairedResult struct {
	options PairedOptions
	// Runs with the same index are a pair.
	baseline, candidate []runCosts
}

// pairedMetric is a row of a [PairedResult].
type pairedMetric struct {
	name           string
	higherIsBetter bool
	of             func(runCosts) float64
}

var pairedMetrics = []pairedMetric{
	{"SET/s", true, func(r runCosts) float64 { return r.set.throughput() }},
	{"SET/s with storage", true, func(r runCosts) float64 { return r.storedSet.throughput() }},
	{"GET/s", true, func(r runCosts) float64 { return r.get.throughput() }},
	{"CPU µs per SET", false, func(r runCosts) float64 { return r.set.cpuMicros() }},
	{"CPU µs per SET with storage", false, func(r runCosts) float64 { return r.storedSet.cpuMicros() }},
	{"CPU µs per GET", false, func(r runCosts) float64 { return r.get.cpuMicros() }},
}

func (m pairedMetric) values(runs []runCosts) []float64 {
	values := make([]float64, len(runs))
	for i, run := range runs {
		values[i] = m.of(run)
	}
	return values
}

// WriteText writes the conditions of the comparison, and a table of the ratios.
func (r *PairedResult) WriteText(w io.Writer) error {
	o := r.options
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "baseline:  %s\ncandidate: %s\n", o.Baseline, o.Candidate)
	fmt.Fprintf(table, "%d pairs of runs, %v per load, 3 nodes, %d Redis Cluster clients, values of %d bytes\n\n", o.Pairs, o.Duration, pairedClients, pairedValueBytes)
	fmt.Fprintln(table, "\tbaseline median\tcandidate median\tpaired ratio\t95 % interval\tverdict")
	for _, m := range pairedMetrics {
		baseline := m.values(r.baseline)
		candidate := m.values(r.candidate)
		ratio := estimateRatio(baseline, candidate)
		fmt.Fprintf(table, "%s\t%s\t%s\t", m.name, number(timing.Median(baseline)), number(timing.Median(candidate)))
		fmt.Fprintf(table, "%.3f\t%.3f to %.3f\t%s\n", ratio.mean, ratio.low, ratio.high, ratio.verdict(m.higherIsBetter))
	}
	fmt.Fprintln(table, "\nCPU is the sum of all nodes. \"With storage\" adds the deferred move of the writes to Badger,")
	fmt.Fprintln(table, "measured on all replicas.")
	return table.Flush()
}
