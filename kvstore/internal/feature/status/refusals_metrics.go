package status

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	totalDesc = prometheus.NewDesc("limit_refusals_total",
		"Client requests that this node rejected for exceeding a limit.", nil, nil)
	// Metrics reach systems and people without permission for the keys. So no label has a key, or the
	// text of an error, which may quote one.
	repeatedDesc = prometheus.NewDesc("repeated_refusals",
		"Rejections of a request that keeps exceeding a limit. The series disappears five minutes after the last one.",
		[]string{"command", "script", "db"}, nil)
)

// Describe implements [prometheus.Collector].
func (t *RefusalTally) Describe(to chan<- *prometheus.Desc) {
	to <- totalDesc
	to <- repeatedDesc
}

// Collect implements [prometheus.Collector].
func (t *RefusalTally) Collect(to chan<- prometheus.Metric) {
	to <- prometheus.MustNewConstMetric(totalDesc, prometheus.CounterValue, float64(t.Total()))

	// Rejections of different keys share a series.
	counts := map[[3]string]uint64{}
	for _, r := range t.Repeating() {
		counts[[3]string{r.Command, r.Script, strconv.Itoa(r.Database)}] += r.Count
	}
	for labels, count := range counts {
		to <- prometheus.MustNewConstMetric(repeatedDesc, prometheus.GaugeValue, float64(count), labels[:]...)
	}
}
