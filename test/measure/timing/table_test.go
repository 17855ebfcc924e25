package timing

import (
	"fmt"
	"strings"
	"testing"
)

func TestRoundsAlternateTheirOrder(t *testing.T) {
	var got []string
	for round, side := range Alternate(3, "a", "b", "c") {
		got = append(got, fmt.Sprint(side, round))
	}
	if want := "a0 b0 c0 c1 b1 a1 a2 b2 c2"; strings.Join(got, " ") != want {
		t.Errorf("the order is %v, want %s", got, want)
	}
}

func TestTableHasMediansRangesAndRatios(t *testing.T) {
	var table Table
	for i, value := range []float64{9000, 1000, 5000} {
		table.Compare("SET", value, "requests/s", "before", []float64{1000, 500, 2000}[i])
	}
	table.Add("failover", 0.08125, "s")
	table.Compare("errors", 0, "", "killed", 0)
	var b strings.Builder
	if err := table.WriteMarkdown(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"| SET | 3 | 5000 requests/s | 1000 to 9000 | before: 1000 requests/s | 5 | 2 to 9 |\n",
		"| failover | 1 | 0.0813 s |  |  |  |  |\n",
		"| errors | 1 | 0 |  | killed: 0 | - |  |\n",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("%q is missing in:%s", want, &b)
		}
	}
}

func TestMedianAndQuantile(t *testing.T) {
	values := []float64{4, 1, 3, 2}
	if median, highest := Median(values), Quantile(values, 0.99); median != 2.5 || highest != 4 || values[0] != 4 {
		t.Errorf("the median is %v and the p99 %v; the values are now %v", median, highest, values)
	}
}
