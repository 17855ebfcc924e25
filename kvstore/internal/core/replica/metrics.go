package replica

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// registerMetrics registers the metrics of the overlay and the storage. They read their values when
// they are collected.
func (n *Node) registerMetrics(to prometheus.Registerer) error {
	backlog := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "apply_backlog_bytes",
		Help: "Size of committed writes that are not in the storage yet.",
	}, func() float64 {
		return float64(n.applier.all.memory.Load())
	})
	scrubbed := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "scrubbed_bytes_total",
		Help: "Data that the background check has read since the start.",
	}, func() float64 {
		bytes, _ := n.storage.Scrubbed()
		return float64(bytes)
	})
	passes := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "scrub_passes_total",
		Help: "Completed background checks of all data since the start.",
	}, func() float64 {
		_, passes := n.storage.Scrubbed()
		return float64(passes)
	})
	return errors.Join(to.Register(backlog), to.Register(scrubbed), to.Register(passes))
}
