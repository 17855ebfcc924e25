package clients

import (
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
)

// Meter counts the requests of a connection, charges the client for them, and decides which of them to report.
// The requests may overlap, as in a pipeline. A [Request] is a meter for a single one.
//
// A meter reads no clock, so that the commands of a pipeline can share one reading. Its times may count from any
// origin. Only one goroutine calls its methods, but others may use Conn and Trace.
type Meter struct {
	Conn *Conn
	// Trace has the waits of the requests in progress. The API passes it to the code that executes them.
	Trace trace.Request
	// Usage has not been passed to Conn yet.
	Usage Usage

	// Each request is charged for the time since the end of the previous one. chargedUntil is that time.
	// idle and scanned are the totals of the trace at that time.
	chargedUntil time.Duration
	idle         time.Duration
	scanned      int64

	// reportedAt is the end of the last request that was reported. reportedSlow is set if that was slow.
	reportedAt   time.Duration
	reportedSlow bool
}

// SkipTo charges no request for the time until now.
func (m *Meter) SkipTo(now time.Duration) {
	m.chargedUntil = now
	m.idle = m.Trace.Idle()
}

// AddDelay records that the next request has already waited for memory while it arrived.
func (m *Meter) AddDelay(delay time.Duration) {
	m.chargedUntil -= delay
	m.Trace.Add(trace.Cause{Kind: trace.Admission}, delay)
}

// Ending describes a request that has its response.
type Ending struct {
	Op string
	// Took is the duration of the request, and At the time of its end.
	Took, At time.Duration
	// UsedStore is false for a request such as PING, which does not count for [Monitor.OnResponse].
	UsedStore bool
	// Err is nil or of package api.
	Err error
}

// Count counts a request. If it returns true, the caller passes the details to [Meter.Report].
func (m *Meter) Count(request Ending) (isNotable bool) {
	monitor := m.Conn.monitor
	if onResponse := monitor.onResponse.Load(); request.UsedStore && onResponse != nil {
		(*onResponse)(request.Took, request.Err)
	}
	m.charge(request.Op, request.At)
	if !monitor.isNotable(request.Took) || m.repeatsReport(request.Took, request.At) {
		return false
	}
	m.reportedAt = request.At
	m.reportedSlow = monitor.IsSlow(request.Took)
	return true
}

func (m *Meter) charge(op string, now time.Duration) {
	idle, scanned := m.Trace.Idle(), m.Trace.Scanned()
	waited := idle - m.idle
	m.Usage.addRequest(op, now-m.chargedUntil-waited)
	m.Usage.Scanned += scanned - m.scanned
	m.chargedUntil = now
	m.idle = idle
	m.scanned = scanned
}

// repeatsReport reports whether a request has only shared the wait of the last one that was reported. One stalled
// pipeline would otherwise displace the slow requests of all other clients.
func (m *Meter) repeatsReport(took, now time.Duration) bool {
	monitor := m.Conn.monitor
	overlaps := now-took < m.reportedAt
	addsLittle := !monitor.isNotable(now - m.reportedAt)
	return overlaps && addsLittle && m.reportedSlow == monitor.IsSlow(took)
}

// Flush passes the usage to the connection.
func (m *Meter) Flush(sender Identity) {
	m.Conn.Add(sender, m.Usage)
	m.Usage = Usage{}
}
