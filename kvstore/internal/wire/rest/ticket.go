package rest

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
)

// slowestLink is the rate, in bytes per second, at which a client must read a large answer.
const slowestLink = 1 << 20

var (
	// ErrRepeatAsLarge refuses a large request of a client that has sent [api.LargeAsk].
	ErrRepeatAsLarge = api.Errorf(api.CodeTooLarge, "the request is large, and was not executed: repeat it with the header %s: %s",
		api.HeaderLarge, api.LargeAllow).With("reason", api.ReasonLarge).With("limited_by", "client")
	// ErrOutdatedClient refuses a large request of a Go client of release 0.3.0 or earlier, which might be
	// unable to read the answer.
	ErrOutdatedClient = api.Errorf(api.CodeTooLarge, "the request or its answer is too large for this client, which carries "+
		"values below 1 MiB: upgrade kvctl or the Go client").With("limited_by", "client")
)

// Ticket is what one request holds of the [Room] of its node. The handler releases nothing itself: the
// ticket does that when the answer is written. Only the goroutine of the handler uses it.
//
// A nil ticket is valid, and allows everything at once. It is that of work which no HTTP client has sent.
type Ticket struct {
	room    *Room
	writer  http.ResponseWriter
	request *http.Request

	space   int64
	hasTurn bool
	// unread is set while the client may still be sending much of the body.
	unread bool
	// status is that of the answer, or 0 until it begins.
	status int
}

type ticketKey struct{}

// TicketOf returns the ticket of the request that has this context, or nil.
func TicketOf(ctx context.Context) *Ticket {
	t, _ := ctx.Value(ticketKey{}).(*Ticket)
	return t
}

// Outdated reports whether the request is from a Go client of release 0.3.0 or earlier.
func (t *Ticket) Outdated() bool {
	return t != nil && t.request.Header.Get(binaryconn.HeaderOffer) != "" && t.request.Header.Get(api.HeaderLarge) == ""
}

// CheckClient returns an error if the client does not want a large request or a large answer now:
// [ErrRepeatAsLarge] or [ErrOutdatedClient].
func (t *Ticket) CheckClient() error {
	switch {
	case t.Outdated():
		return ErrOutdatedClient
	case t != nil && t.request.Header.Get(api.HeaderLarge) == api.LargeAsk:
		return ErrRepeatAsLarge
	default:
		return nil
	}
}

// AdmitLarge returns nil when the request may go on as a large one. That needs the consent of the
// client, and a turn.
func (t *Ticket) AdmitLarge() error {
	if err := t.CheckClient(); err != nil {
		return err
	}
	return t.AwaitTurn()
}

// AwaitTurn waits until the request has a turn. Requests get them in the order of their arrival.
func (t *Ticket) AwaitTurn() error {
	if t.TryTurn() {
		return nil
	}
	ctx, cancel := waitContext(t.request.Context())
	defer cancel()
	select {
	case t.room.turns <- struct{}{}:
		t.hasTurn = true
		return nil
	case <-ctx.Done():
		return errNoRoom
	}
}

// TryTurn takes a turn if one is free, and reports whether the request has one.
func (t *Ticket) TryTurn() bool {
	if t == nil || t.hasTurn {
		return true
	}
	select {
	case t.room.turns <- struct{}{}:
		t.hasTurn = true
	default:
	}
	return t.hasTurn
}

// HasRoom reports whether the request holds a turn or some space.
func (t *Ticket) HasRoom() bool { return t == nil || t.hasTurn || t.space > 0 }

// AwaitSpace waits until the request has space for a body or an answer of some size.
func (t *Ticket) AwaitSpace(size int64) error {
	if t == nil {
		return nil
	}
	ctx, cancel := waitContext(t.request.Context())
	defer cancel()
	size = min(size, t.room.capacity)
	if t.room.space.Acquire(ctx, size) != nil {
		return errNoRoom
	}
	t.space = size
	return RenewDeadline(t.writer) // the node may still have to write "100 Continue"
}

// holdAnswer exchanges what the request holds for the space of its answer, so that the next large request
// need not wait for a slow client. If no space is free, the request keeps its turn instead.
func (t *Ticket) holdAnswer(size int64) {
	t.releaseSpace()
	if size > freeBytes {
		if !t.room.space.TryAcquire(size) {
			return
		}
		t.space = size
	}
	t.releaseTurn()
}

func (t *Ticket) release() {
	t.releaseSpace()
	t.releaseTurn()
}

func (t *Ticket) releaseSpace() {
	if t.space > 0 {
		t.room.space.Release(t.space)
		t.space = 0
	}
}

func (t *Ticket) releaseTurn() {
	if t.hasTurn {
		<-t.room.turns
		t.hasTurn = false
	}
}

// refusesUnread reports whether the answer is an error for a request whose body is still arriving.
func (t *Ticket) refusesUnread() bool { return t.unread && t.status >= http.StatusBadRequest }

// drain sends the refusal of a request, and then discards the rest of its body. Many clients read the
// answer only after they have sent the body, and would otherwise see a broken connection.
func (t *Ticket) drain() {
	if !t.refusesUnread() || t.request.ContentLength > api.MaxLargeCommandJSON {
		return
	}
	if http.NewResponseController(t.writer).Flush() == nil {
		_, _ = io.CopyN(io.Discard, inTime(t.request.Body), api.MaxLargeCommandJSON) // the connection is closed anyway
	}
}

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
	_ = RenewDeadline(w.writer) // if it fails, so does the write
}

// Write releases all that the request holds. So a handler writes a large answer, or each large part of a
// stream, with a single call.
func (w answerWriter) Write(p []byte) (int, error) {
	if w.status == 0 {
		w.begin(http.StatusOK)
	}
	if w.hasTurn || w.space > 0 {
		w.holdAnswer(int64(len(p)))
		defer w.release()
		allowed := AnswerTimeout + time.Duration(len(p)/slowestLink)*time.Second
		_ = http.NewResponseController(w.writer).SetWriteDeadline(time.Now().Add(allowed)) // if it fails, so does the write
	}
	return w.writer.Write(p)
}
