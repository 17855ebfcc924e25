package clients

import (
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
)

// Request observes one request from [Request.Begin] to [Request.End]. The API passes its Trace to the code that
// executes it. A Redis connection does not use this type, because its commands share readings of the clock.
//
// Before Begin, the methods do nothing. That suits a request which another node has forwarded, and reports itself.
type Request struct {
	Trace trace.Request
	// Blocks is set for a request that waits on purpose, such as for a lock. Only its traced waits count as its
	// duration.
	Blocks bool

	conn           *Conn
	sender         Identity
	began          time.Time
	received, sent int
}

// Begin starts the clock for a request on a connection.
func (r *Request) Begin(conn *Conn, sender Identity) {
	r.conn = conn
	r.sender = sender
	r.began = time.Now()
	r.Trace.SetDetail(conn.monitor.Detail())
}

// Transferred counts bytes of the request or its response. They count at once, because a stream may last for hours.
func (r *Request) Transferred(received, sent int) {
	if r.conn == nil {
		return
	}
	r.received += received
	r.sent += sent
	r.conn.Add(r.sender, Usage{Received: int64(received), Sent: int64(sent)})
}

// Sent returns the size of the response so far.
func (r *Request) Sent() int { return r.sent }

// End counts the request, and reports it if it was slow. err is nil or of package api. fallbackOp names a request
// that has not reached the store, for example because its body never arrived.
func (r *Request) End(fallbackOp string, err error) {
	if r.conn == nil {
		return
	}
	took := time.Since(r.began)
	if r.Blocks {
		took = r.Trace.Total()
	}
	subject, usedStore := r.Trace.Subject()
	if usedStore {
		r.conn.monitor.Count(took, err)
	} else {
		subject = trace.Subject{Op: fallbackOp, Partition: -1}
	}

	usage := ForRequest(subject.Op, took-r.Trace.Idle())
	usage.Scanned = r.Trace.Scanned()
	r.conn.Add(r.sender, usage)

	if r.conn.monitor.IsNotable(took) {
		r.conn.Report(Slow{
			Sender:   r.sender,
			Subject:  subject,
			Took:     took,
			Waits:    r.Trace.Waits(took),
			Received: r.received,
			Sent:     r.sent,
			Err:      err,
		})
	}
}
