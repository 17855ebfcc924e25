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
	return errors.Join(to.Register(backlog), to.Register(scrubbed), to.Register(passes), n.registerCacheMetrics(to))
}

func (n *Node) registerCacheMetrics(to prometheus.Registerer) error {
	hits := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "cache_hits_total",
		Help: "Lookups of stored keys that the cache has answered.",
	}, func() float64 { return float64(n.cache.Stats().Hits) })
	misses := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "cache_misses_total",
		Help: "Lookups of keys that went to the storage, also by writes.",
	}, func() float64 { return float64(n.cache.Stats().Misses) })
	size := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "cache_bytes",
		Help: "Memory of the cached values.",
	}, func() float64 { return float64(n.cache.Stats().Bytes) })
	limit := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "cache_limit_bytes",
		Help: "The part of the memory budget that cached values may take.",
	}, func() float64 { return float64(n.cache.Stats().Limit) })
	return errors.Join(to.Register(hits), to.Register(misses), to.Register(size), to.Register(limit))
}
