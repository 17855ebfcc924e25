package copies

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
)

// metrics holds the counters of copies. Other nodes cannot cause new label values.
type metrics struct {
	// in and out count the bytes of copies.
	in, out  prometheus.Counter
	bytes    *prometheus.CounterVec
	loaded   prometheus.Counter
	resumed  prometheus.Counter
	repeated prometheus.Counter
	failures *prometheus.CounterVec
}

func newMetrics() *metrics {
	m := &metrics{
		bytes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "migration_bytes_total",
			Help: "Bytes of snapshots, and of the WAL entries that learners start with, received from (in) and sent to (out) other nodes.",
		}, []string{"direction"}),
		loaded: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "migration_snapshots_loaded_total",
			Help: "Snapshots that this node has received, because the WAL did not reach back far enough.",
		}),
		resumed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "migration_resumed_bytes_total",
			Help: "Bytes that resumed migrations did not have to transfer again.",
		}),
		repeated: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "migration_repeated_chunks_total",
			Help: "Snapshot chunks that were retried because they were lost or corrupted in transit.",
		}),
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "migration_failures_total",
			Help: "Failed snapshot transfers, by reason.",
		}, []string{"reason"}),
	}
	m.in = m.bytes.WithLabelValues("in")
	m.out = m.bytes.WithLabelValues("out")
	for _, reason := range failureReasons {
		m.failures.WithLabelValues(reason)
	}
	return m
}

// failed counts a failed attempt to copy a snapshot.
func (m *metrics) failed(err error) { m.failures.WithLabelValues(failureReason(err)).Inc() }

// Register registers the metrics of copies. The gauges read their values when they are
// collected.
func (m *Manager) Register(to prometheus.Registerer) error {
	gauge := func(name, help string, value func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value)
	}
	var errs []error
	for _, c := range []prometheus.Collector{
		m.metrics.bytes, m.metrics.loaded, m.metrics.resumed, m.metrics.repeated, m.metrics.failures, copiesByPhase{m},
		gauge("migration_stuck", "Migrations to this node that make no progress or keep failing, without those that are paused, queued or throttled.",
			func() float64 { return float64(len(m.stuck())) }),
		gauge("migration_snapshots_given", "Snapshots that this node holds open for other nodes.",
			func() float64 { return float64(m.leases.count()) }),
		gauge("migration_throttle_bytes_per_second", "Current migration rate limit in each direction.", m.throttle.Rate),
	} {
		errs = append(errs, to.Register(c))
	}
	return errors.Join(errs...)
}

// copiesByPhase collects the number of copies that this node is receiving, by
// phase.
type copiesByPhase struct{ manager *Manager }

var copiesDesc = prometheus.NewDesc("migration_active", "Replicas that this node is receiving, by phase.", []string{"phase"}, nil)

func (copiesByPhase) Describe(ch chan<- *prometheus.Desc) { ch <- copiesDesc }

func (m copiesByPhase) Collect(ch chan<- prometheus.Metric) {
	counts := map[migration.Phase]int{}
	for _, c := range m.manager.all() {
		counts[c.status().Phase]++
	}
	for _, phase := range migration.Phases {
		ch <- prometheus.MustNewConstMetric(copiesDesc, prometheus.GaugeValue, float64(counts[phase]), string(phase))
	}
}
