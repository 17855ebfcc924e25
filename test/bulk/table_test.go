package bulk

import (
	"fmt"
	"io"
	"slices"
	"testing"
)

// results collects the measurements of all tests, which run one after the other.
var results table

type table struct{ rows []*row }

// row holds one value for each run of a measurement, and of its baseline if it has one.
type row struct {
	name, unit, baseline   string
	values, baselineValues []float64
}

// record adds a run of a measurement that has no baseline.
func record(t *testing.T, name string, value float64, unit string) {
	t.Helper()
	t.Logf("%s: %.2f %s", name, value, unit)
	r := results.row(name, unit)
	r.values = append(r.values, value)
}

// compare adds a run of a measurement and of its baseline.
func compare(t *testing.T, name string, value float64, unit, baseline string, baselineValue float64) {
	t.Helper()
	t.Logf("%s: %.2f %s; %s: %.2f %s", name, value, unit, baseline, baselineValue, unit)
	r := results.row(name, unit)
	r.baseline = baseline
	r.values = append(r.values, value)
	r.baselineValues = append(r.baselineValues, baselineValue)
}

// row returns the row with a name, and adds it if it is missing.
func (t *table) row(name, unit string) *row {
	for _, r := range t.rows {
		if r.name == name {
			return r
		}
	}
	r := &row{name: name, unit: unit}
	t.rows = append(t.rows, r)
	return r
}

// print writes the table in Markdown.
func (t *table) print(w io.Writer) {
	if len(t.rows) == 0 {
		return
	}
	fmt.Fprintln(w, "\n| | runs | median | baseline | ratio |\n|---|---|---|---|---|")
	for _, r := range t.rows {
		value := median(r.values)
		fmt.Fprintf(w, "| %s | %d | %.2f %s |", r.name, len(r.values), value, r.unit)
		if r.baseline == "" {
			fmt.Fprintln(w, " | |")
			continue
		}
		baseline := median(r.baselineValues)
		fmt.Fprintf(w, " %s: %.2f %s | %.2f x |\n", r.baseline, baseline, r.unit, value/baseline)
	}
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
