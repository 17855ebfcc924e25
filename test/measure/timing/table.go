package timing

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
)

// Table collects the results of repeated runs, with one row for each name. It is safe for
// concurrent use, and its zero value is empty.
type Table struct {
	mu   sync.Mutex
	rows []*row
}

// row has one value for each run of a measurement.
type row struct {
	name, unit string
	values     []float64
	// baseline names what the values are compared with, if anything. Its values have the same order.
	baseline       string
	baselineValues []float64
}

// Add adds a run of a measurement that has no baseline.
func (t *Table) Add(name string, value float64, unit string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.row(name, unit, "")
	r.values = append(r.values, value)
}

// Compare adds a run of a measurement, and the run of its baseline from the same round.
func (t *Table) Compare(name string, value float64, unit, baseline string, baselineValue float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.row(name, unit, baseline)
	r.values = append(r.values, value)
	r.baselineValues = append(r.baselineValues, baselineValue)
}

// row returns the matching row, and adds it if it is missing.
func (t *Table) row(name, unit, baseline string) *row {
	for _, r := range t.rows {
		if r.name == name && r.unit == unit && r.baseline == baseline {
			return r
		}
	}
	r := &row{name: name, unit: unit, baseline: baseline}
	t.rows = append(t.rows, r)
	return r
}

// WriteMarkdown writes the median and the range of each row. The ratio is that of the medians, and
// its range is that of the single rounds. An empty table writes nothing.
func (t *Table) WriteMarkdown(w io.Writer) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.rows) == 0 {
		return nil
	}
	var b strings.Builder
	b.WriteString("\n| Measurement | Runs | Median | Range | Baseline | Ratio | Range of the ratio |\n|---|--:|--:|--:|--:|--:|--:|\n")
	for _, r := range t.rows {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(r.cells(), " | "))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func (r *row) cells() []string {
	median := Median(r.values)
	cells := []string{r.name, fmt.Sprint(len(r.values)), Format(median, r.unit), formatRange(r.values)}
	if r.baseline == "" {
		return append(cells, "", "", "")
	}
	baseline := Median(r.baselineValues)
	ratios := make([]float64, len(r.values))
	for i := range ratios {
		ratios[i] = r.values[i] / r.baselineValues[i]
	}
	return append(cells, r.baseline+": "+Format(baseline, r.unit), Format(median/baseline, ""), formatRange(ratios))
}

func formatRange(values []float64) string {
	if len(values) == 1 {
		return ""
	}
	return Format(slices.Min(values), "") + " to " + Format(slices.Max(values), "")
}

// Format returns a value with three significant digits, or all digits before the point, and its unit.
// The result of a division by zero is "-".
func Format(value float64, unit string) string {
	if math.IsNaN(value) || math.IsInf(value, 0) {
		return "-"
	}
	decimals := 0
	if value != math.Trunc(value) {
		decimals = max(0, 2-int(math.Floor(math.Log10(math.Abs(value)))))
	}
	return strings.TrimSpace(fmt.Sprintf("%.*f %s", decimals, value, unit))
}
