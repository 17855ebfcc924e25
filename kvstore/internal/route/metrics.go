package route

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// metrics holds the metrics of a node. Clients cannot cause new label values,
// so the number of time series is bounded.
type metrics struct {
	requests *prometheus.CounterVec
	duration *prometheus.HistogramVec
	// succeeded holds the metrics for successful requests, by operation.
	succeeded map[string]succeeded
	// reads counts the reads of this node's clients. readsHere and readsElsewhere are its two series.
	reads                     *prometheus.CounterVec
	readsHere, readsElsewhere prometheus.Counter
	panics                    prometheus.Counter
	// panicLog limits the stacks in the log, because clients retry a request that fails.
	panicLog rate.Sometimes

	onRejection atomic.Pointer[func(command.Refusal)]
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
		reads: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "reads_total",
			Help: "Client reads, by whether this node served them locally (here) or needed another node (elsewhere).",
		}, []string{"answered"}),
		panics: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "request_panics_total",
			Help: "Requests that failed because of a bug in this node. The log has the stack trace.",
		}),
		panicLog: rate.Sometimes{First: 10, Interval: time.Second},
	}
	m.readsHere = m.reads.WithLabelValues("here")
	m.readsElsewhere = m.reads.WithLabelValues("elsewhere")
	for _, op := range append([]api.Op{"batch", command.OpCall, command.OpScript}, command.Operations...) {
		m.succeeded[string(op)] = succeeded{m.requests.WithLabelValues(string(op), "ok"), m.duration.WithLabelValues(string(op))}
	}
	return m
}

func (rt *Router) registerMetrics(to prometheus.Registerer) error {
	stuck := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "stuck_transactions",
		Help: "Transactions that have held key locks on this node for more than a second.",
	}, rt.stuckTransactions)
	quota := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "memory_quota_used_bytes",
		Help: "Memory that small requests hold for values and unsent responses. Above the quota, requests queue as large requests.",
	}, func() float64 { return float64(rt.Quota().Used()) })
	m := rt.metrics
	return errors.Join(to.Register(m.requests), to.Register(m.duration), to.Register(m.reads), to.Register(m.panics), to.Register(stuck), to.Register(quota))
}

// Declare creates the metrics for an operation that a feature will pass to [Router.Observe], such as
// "scan". They then show 0 before its first request, instead of being absent.
func (rt *Router) Declare(op string) {
	rt.metrics.requests.WithLabelValues(op, "ok")
	rt.metrics.duration.WithLabelValues(op)
}

// Observe counts a request that began at start. It is for operations that do not pass through [Router.Do] or
// [Router.Place], such as scans. Those two count their requests themselves.
func (rt *Router) Observe(op string, start time.Time, err error) {
	rt.observe(op, time.Since(start), err)
}

// record counts a request that has ended, and tells its caller about it.
func (r *request) record() {
	if r.err != nil && IsRetryAsLarge(r.err) {
		return
	}
	took := time.Since(r.start)
	r.caller.RespondedAt = r.start.Add(took)
	r.caller.Grown = r.parsed.Large
	r.count(&r.parsed, took, r.outcome())
	if r.err != nil {
		r.reportRejection(&r.parsed, r.err)
	}
}

// outcome returns the error under which the metrics count the request, or nil for a success. They
// count a get of the HTTP API that finds no value as [api.ErrNotFound].
func (r *request) outcome() error {
	if r.err != nil {
		return r.err
	}
	isGet := r.parsed.Operations && r.parsed.Label == string(api.OpGet)
	if isGet && !r.replies[0].Result.Found {
		return api.ErrNotFound
	}
	return nil
}

// count adds one request of the call to the metrics. It counts as a read only on the node of its client,
// and not if it is invalid or was redirected.
func (c *call) count(request *command.Request, took time.Duration, err error) {
	rt := c.router
	rt.observe(request.Label, took, err)
	if t := c.caller.Task.Trace; t.NeedsName() {
		t.Name(c.subject(request))
	}
	switch {
	case c.caller.Forwarded, request.Writes && !request.ProbablyReads:
	case c.sentRPC:
		rt.metrics.readsElsewhere.Inc()
	case c.readLocally || c.err == nil:
		rt.metrics.readsHere.Inc()
	}
}

// subject describes a request of the call for its trace.
func (c *call) subject(request *command.Request) trace.Subject {
	subject := trace.Subject{Op: request.Label, Database: request.Database, Partition: c.partition}
	if len(request.Keys) > 0 {
		subject.Key = request.Keys[0]
	}
	isValid := c.partition >= 0
	if isValid && !request.Operations && len(request.Commands) == 1 {
		subject.Op = command.Lookup(request.Commands[0][0]).Name
	}
	return subject
}

func (rt *Router) observe(op string, took time.Duration, err error) {
	m := rt.metrics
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
