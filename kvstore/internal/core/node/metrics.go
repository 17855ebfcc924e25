package node

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status/capacity"
)

// metrics holds the metrics of a node. Clients cannot cause new label values,
// so the number of time series is bounded.
type metrics struct {
	requests *prometheus.CounterVec
	duration *prometheus.HistogramVec
	// succeeded holds the metrics for successful requests, by operation.
	succeeded map[string]succeeded
	panics    prometheus.Counter
	// panicLog limits the stacks in the log, because clients repeat a request that fails.
	panicLog rate.Sometimes
}

// succeeded holds metrics that were looked up once, because a lookup by labels
// takes longer than counting.
type succeeded struct {
	requests prometheus.Counter
	duration prometheus.Observer
}

func newMetrics() *metrics {
	m := &metrics{
		succeeded: map[string]succeeded{},
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "requests_total",
			Help: "Requests that this node received, including forwarded ones, by operation and error code.",
		}, []string{"op", "code"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "request_duration_seconds",
			Help:    "Request latency by operation.",
			Buckets: prometheus.ExponentialBuckets(100e-6, 2, 18),
		}, []string{"op"}),
		panics: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "request_panics_total",
			Help: "Requests that failed because of a bug in this node. The log has the stack.",
		}),
		panicLog: rate.Sometimes{First: 10, Interval: time.Second},
	}
	for _, op := range append([]api.Op{"batch", "scan", command.OpCall, command.OpScript}, command.Operations...) {
		m.succeeded[string(op)] = succeeded{m.requests.WithLabelValues(string(op), "ok"), m.duration.WithLabelValues(string(op))}
	}
	return m
}

// register registers the metrics. The gauges read their values from the node
// when they are collected.
func (m *metrics) register(n *Node, to prometheus.Registerer) error {
	gauge := func(name, help string, value func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value)
	}
	counter := func(name, help string, value func() uint64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(value()) })
	}
	var errs []error
	for _, c := range []prometheus.Collector{
		m.requests, m.duration, m.panics,
		capacity.Collector(func() capacity.Report { return n.report(context.Background(), n.Map()) }),
		counter("client_requests_total", "Requests that clients sent to this node, without forwarded ones and redirections.", n.history.Requests),
		gauge("apply_backlog_bytes", "Size of committed writes that are not in the storage yet.", func() float64 { return float64(n.applier.all.memory.Load()) }),
		gauge("stuck_transactions", "Transactions that have kept keys of this node locked for more than a second.", n.stuckTransactions),
		gauge("open_scans", "Snapshots that are held for scans in progress.", func() float64 { return float64(n.scans.Len()) }),
		gauge("migration_garbage_copies", "Former copies whose data is not deleted yet.", func() float64 { return float64(n.storage.Garbage().Generations) }),
		counter("migration_garbage_deleted_keys_total", "Keys of former copies deleted since the start.", func() uint64 { return n.storage.Garbage().Deleted }),
		counter("migration_garbage_reclaims_total", "Reclaims of the disk space of deleted data since the start.", func() uint64 { return n.storage.Garbage().Reclaims }),
		counter("scrubbed_bytes_total", "Data that the background check has read since the start.", func() uint64 { bytes, _ := n.storage.Scrubbed(); return bytes }),
		counter("scrub_passes_total", "Completed background checks of all data since the start.", func() uint64 { _, passes := n.storage.Scrubbed(); return passes }),
	} {
		errs = append(errs, to.Register(c))
	}
	return errors.Join(errs...)
}

// observe counts a request that began at start, and logs it if it was slow. The partition is -1
// if it is unknown. forwarded is set if another node has received the request from the client.
func (n *Node) observe(op string, partition int, forwarded bool, start time.Time, err error) {
	took := time.Since(start)
	if !forwarded {
		n.history.Observe(took, err)
	}
	if slow := time.Duration(n.slowRequest.Load()); slow > 0 && took >= slow {
		n.slowLog.Do(func() { n.log.Warn("slow request", "op", op, "partition", partition, "took", took, "err", err) })
	}
	m := n.metrics
	if s, ok := m.succeeded[op]; ok && err == nil {
		s.requests.Inc()
		s.duration.Observe(took.Seconds())
		return
	}
	code := "ok"
	if e := (*api.Error)(nil); errors.As(err, &e) {
		code = string(e.Code)
	} else if err != nil {
		code = "internal"
	}
	m.requests.WithLabelValues(op, code).Inc()
	m.duration.WithLabelValues(op).Observe(took.Seconds())
}
