package rest

import (
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/trace"
)

const (
	// slowestLink is the rate, in bytes per second, at which a client must read a large answer.
	slowestLink = 1 << 20
	// chunkBytes is the unit in which the node measures the progress of a large answer.
	chunkBytes = 256 << 10
	// bufferedBytes of a response fit into the server's buffer, so writing them never waits for the client.
	bufferedBytes = 2 << 10
)

// answerWriter is the [http.ResponseWriter] of a request with a ticket.
type answerWriter struct{ *Ticket }

// Unwrap is for [http.ResponseController].
func (w answerWriter) Unwrap() http.ResponseWriter { return w.writer }

func (w answerWriter) Header() http.Header { return w.writer.Header() }

func (w answerWriter) WriteHeader(status int) {
	w.begin(status)
	w.writer.WriteHeader(status)
}

// begin renews the deadline for the answer, because a large request may have taken longer than that.
func (w answerWriter) begin(status int) {
	w.status = status
	if w.refusesUnread() {
		w.Header().Set("Connection", "close") // or the server would read the body before it answers
	}
	_ = httpkit.RenewDeadline(w.writer, 0) // if it fails, so does the write
}

// Write releases all that the request holds. So a handler writes a large answer, or each large part of a
// stream, with a single call, or calls [Ticket.BeginLargeEvent].
func (w answerWriter) Write(p []byte) (int, error) {
	w.observed.Transferred(0, len(p))
	if w.observed.Sent() > bufferedBytes {
		defer w.traceClient(time.Now())
	}
	if w.status == 0 {
		w.begin(http.StatusOK)
	}
	if w.inEvent {
		return w.writePooled(p)
	}
	r := &w.reservation
	if r.Pooled() == 0 && r.Replies().Bytes() == 0 {
		return w.writer.Write(p)
	}
	w.holdAnswer(len(p))
	defer r.Release()
	if r.Pooled() == 0 {
		return w.writer.Write(p)
	}
	return w.writePooled(p)
}

// FlushError is for [http.ResponseController].
func (w answerWriter) FlushError() error {
	defer w.traceClient(time.Now())
	w.reservation.BeginTransfer()
	defer w.reservation.EndTransfer(0)
	return http.NewResponseController(w.writer).Flush()
}

// traceClient records a wait for the client that ends now. That of a stream is no delay of any request.
func (t *Ticket) traceClient(began time.Time) {
	if !t.observed.Blocks {
		t.observed.Trace.Since(trace.Client, began)
	}
}

// holdAnswer exchanges what the request holds for the memory of its answer.
func (w answerWriter) holdAnswer(size int) {
	r := &w.reservation
	r.TryInput(0)
	switch {
	case r.Pooled() == 0:
		r.Replies().Set(size)
	case size <= smallBytes && r.Replies().TrySet(size):
		r.ReleasePool()
	default:
		r.Replies().Release()
		r.HoldResponse(size)
	}
}

// writePooled writes an answer that holds memory of the pool. It fails if the client is evicted.
func (w answerWriter) writePooled(p []byte) (written int, err error) {
	_ = httpkit.RenewDeadline(w.writer, time.Duration(len(p)/slowestLink)*time.Second) // if it fails, so does the write
	for chunk := range slices.Chunk(p, chunkBytes) {
		w.reservation.BeginTransfer()
		n, err := w.writer.Write(chunk)
		w.reservation.EndTransfer(n)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
