package clients

import (
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
)

// Request times one request from [Request.Begin] to [Request.End], for an API without pipelines.
//
// Before Begin, the methods do nothing. That suits a request which another node has forwarded, and reports itself.
type Request struct {
	Meter
	// Blocks is set for a request that waits on purpose, such as for a lock. Only its traced waits count as its
	// duration.
	Blocks bool

	sender         Identity
	began          time.Duration
	received, sent int
}

// Begin starts the clock for a request on a connection.
func (r *Request) Begin(conn *Conn, sender Identity) {
	r.Conn = conn
	r.sender = sender
	r.began = conn.monitor.now()
	r.Trace.SetDetail(conn.monitor.Detail())
}

// Transferred counts bytes of the request or its response. They count at once, because a stream may last for hours.
func (r *Request) Transferred(received, sent int) {
	if r.Conn == nil {
		return
	}
	r.received += received
	r.sent += sent
	r.Conn.Add(r.sender, Usage{Received: int64(received), Sent: int64(sent)})
}

// Sent returns the size of the response so far.
func (r *Request) Sent() int { return r.sent }

// End counts the request, and reports it if it was slow. err is nil or of package api. fallbackOp names a request
// that has not reached the store, for example because its body never arrived.
func (r *Request) End(fallbackOp string, err error) {
	if r.Conn == nil {
		return
	}
	took := r.Conn.monitor.now() - r.began
	if r.Blocks {
		took = r.Trace.Total()
	}
	subject, usedStore := r.Trace.Subject()
	if !usedStore {
		subject = trace.Subject{Op: fallbackOp, Partition: -1}
	}
	isNotable := r.Count(Ending{Op: subject.Op, Took: took, At: took, UsedStore: usedStore, Err: err})
	r.Flush(r.sender)
	if isNotable {
		r.Report(Slow{Sender: r.sender, Subject: subject, Took: took, Received: r.received, Sent: r.sent, Err: err})
	}
}
