package replica

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// registerMetrics registers the metrics of the [overlay], the cache and the storage. They read
// their values when they are collected.
func (n *Node) registerMetrics(to prometheus.Registerer) error {
	backlog := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "apply_backlog_bytes",
		Help: "Size of the committed writes that are not yet applied to the storage engine.",
	}, func() float64 {
		return float64(n.applier.all.memory.Load())
	})
	scrubbed := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "scrubbed_bytes_total",
		Help: "Bytes that the background scrub has checked for corruption.",
	}, func() float64 {
		bytes, _ := n.storage.Scrubbed()
		return float64(bytes)
	})
	passes := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "scrub_passes_total",
		Help: "Completed scrubs of all data on this node.",
	}, func() float64 {
		_, passes := n.storage.Scrubbed()
		return float64(passes)
	})
	return errors.Join(to.Register(backlog), to.Register(scrubbed), to.Register(passes), n.registerCacheMetrics(to))
}

func (n *Node) registerCacheMetrics(to prometheus.Registerer) error {
	hits := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "cache_hits_total",
		Help: "Key lookups served from the read cache.",
	}, func() float64 { return float64(n.cache.Stats().Hits) })
	misses := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "cache_misses_total",
		Help: "Key lookups that went to the storage engine, including lookups by writes.",
	}, func() float64 { return float64(n.cache.Stats().Misses) })
	size := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "cache_bytes",
		Help: "Memory used by the read cache.",
	}, func() float64 { return float64(n.cache.Stats().Bytes) })
	limit := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "cache_limit_bytes",
		Help: "Maximum size of the read cache, derived from the memory budget.",
	}, func() float64 { return float64(n.cache.Stats().Limit) })
	return errors.Join(to.Register(hits), to.Register(misses), to.Register(size), to.Register(limit))
}
