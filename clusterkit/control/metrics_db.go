package control

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// sizeTimeout limits the call of Storage.Size during a scrape.
const sizeTimeout = time.Second

var metricDBSize = desc("db_size_bytes", "Space that this node's replicas take in the storage, if that has the function Size.")

// DBMetrics are the metrics of a node's DB. They have no series without a DB.
type DBMetrics struct {
	total    *prometheus.CounterVec
	duration *prometheus.HistogramVec
	// size is Storage.Size, or nil.
	size atomic.Pointer[func(context.Context) (int64, error)]
}

func newDBMetrics() *DBMetrics {
	return &DBMetrics{
		total: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "clusterkit_db_operations_total",
			Help: "Calls on this node, by operation (read, read_many, write, update, scan) and result (ok, refused, unavailable, unknown, aborted).",
		}, []string{"operation", "result"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "clusterkit_db_operation_duration_seconds",
			Help:    "Latency of calls, including retries. That of a scan excludes the caller's loop.",
			Buckets: []float64{.000025, .0001, .00025, .001, .0025, .005, .01, .025, .1, .25, 1, 2.5, 10},
		}, []string{"operation"}),
	}
}

// ObserveDB records a call of the DB that has ended.
func (ck *Plane) ObserveDB(operation string, began time.Time, err error) {
	ck.metrics.DB.duration.WithLabelValues(operation).Observe(time.Since(began).Seconds())
	ck.metrics.DB.total.WithLabelValues(operation, resultOf(err)).Inc()
}

func resultOf(err error) string {
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, fault.ErrUnknown):
		return "unknown"
	case errors.Is(err, fault.ErrUnavailable):
		return "unavailable"
	case errors.Is(err, fault.ErrRefused):
		return "refused"
	default: // the function of an update has returned an error
		return "aborted"
	}
}

func (s scrape) db(m *DBMetrics) {
	m.total.Collect(s)
	m.duration.Collect(s)
	if size := m.size.Load(); size != nil {
		ctx, cancel := context.WithTimeout(context.Background(), sizeTimeout)
		defer cancel()
		if bytes, err := (*size)(ctx); err == nil {
			s.gauge(metricDBSize, float64(bytes))
		}
	}
}
