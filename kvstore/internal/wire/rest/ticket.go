package rest

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// ErrRetryAsLarge refuses a large request of a client that has sent [kvwire.LargeAsk].
var ErrRetryAsLarge = api.Errorf(api.CodeTooLarge, "the request is large, and was not executed: repeat it with the header %s: %s",
	kvwire.HeaderLarge, kvwire.LargeAllow).With("reason", kvwire.ReasonLarge).With("limited_by", "client")

const (
	// smallBytes is the size up to which a body or a response counts towards a quota, while that has room.
	smallBytes = 1<<20 + 64<<10
	// maxWait limits each wait for memory or for a turn. It leaves the request time to run.
	maxWait = 45 * time.Second
)

// Ticket takes one HTTP request through the steps of its [admission.Reservation]. The handler releases nothing
// itself: the ticket does that when the answer is written. Only the goroutine of the handler uses it.
//
// A nil ticket is valid, and allows everything at once. It is that of work which no HTTP client has sent.
type Ticket struct {
	limits  *limits.Request
	writer  http.ResponseWriter
	request *http.Request

	reservation admission.Reservation
	// waiter is nil until the request asks for memory of the pool.
	waiter *task.Task
	// evicted is set by [Ticket.Evict], which runs only during a transfer.
	evicted bool
	// inEvent is set between [Ticket.BeginLargeEvent] and [Ticket.EndLargeEvent].
	inEvent bool
	// unread is set while the client may still be sending much of the body.
	unread bool
	// status is that of the answer, or 0 until it begins.
	status int
	// failure is the error that the response has, if any.
	failure error
	// observed times the request, and has its trace.
	observed clients.Request
	// context is the one that the handler gets. It is stored here to save an allocation for each request.
	context ticketContext
}

type ticketKey struct{}

// ticketContext is the context of a request with a ticket. It also has the request's trace.
type ticketContext struct {
	context.Context
	ticket *Ticket
}

func (c *ticketContext) Value(key any) any {
	switch key.(type) {
	case ticketKey:
		return c.ticket
	case trace.ContextKey:
		return &c.ticket.observed.Trace
	default:
		return c.Context.Value(key)
	}
}

// TicketOf returns the ticket of the request that has this context, or nil.
func TicketOf(ctx context.Context) *Ticket {
	t, _ := ctx.Value(ticketKey{}).(*Ticket)
	return t
}

// Memory returns the request's claim on the quota of its node.
func (t *Ticket) Memory() *admission.Claim {
	if t == nil {
		return nil
	}
	return t.reservation.Replies()
}

// Reservation returns the request's reservation, or nil for a nil ticket.
func (t *Ticket) Reservation() *admission.Reservation {
	if t == nil {
		return nil
	}
	return &t.reservation
}

// CheckClient returns [ErrRetryAsLarge] if the client does not want a large request or a large answer now.
func (t *Ticket) CheckClient() error {
	if t != nil && t.request.Header.Get(kvwire.HeaderLarge) == kvwire.LargeAsk {
		return ErrRetryAsLarge
	}
	return nil
}

// AdmitLarge returns nil when the request may go on as a large one. That needs the consent of the
// client, and a turn.
func (t *Ticket) AdmitLarge() error {
	if err := t.CheckClient(); err != nil {
		return err
	}
	return t.AwaitTurn()
}

// AwaitTurn waits until the request has memory for a large response, and then a turn.
func (t *Ticket) AwaitTurn() error {
	if t.HasTurn() {
		return nil
	}
	t.Memory().Release() // the request starts again when it has the turn
	deadline := t.waitDeadline()
	if !t.reservation.AwaitLarge(t.largeBytes(), t.sleepUntil(deadline)) {
		return admission.ErrNoRoom
	}
	defer t.observed.Trace.Since(trace.Admission, time.Now())
	return t.reservation.AwaitTurn(t.request.Context(), time.Until(deadline))
}

// TryTurn is like [Ticket.AwaitTurn] without a wait, and reports whether the request has a turn.
func (t *Ticket) TryTurn() bool {
	if t.HasTurn() {
		return true
	}
	return t.reservation.AwaitLarge(t.largeBytes(), t.sleepUntil(time.Now())) && t.reservation.TryTurn()
}

// largeBytes returns the memory with which a large request runs. That is enough for the largest body or a usual
// large response, and the request corrects it when it responds.
func (t *Ticket) largeBytes() int {
	return max(t.reservation.Pooled(), t.limits.Arguments, limits.MaxValue)
}

// HasTurn reports whether the request holds a turn.
func (t *Ticket) HasTurn() bool { return t == nil || t.reservation.HasTurn() }

// HasRoom reports whether the request holds a turn, or some bytes of the pool.
func (t *Ticket) HasRoom(size int) bool { return t.HasTurn() || t.reservation.Pooled() >= size }

// Reserve returns nil when the request may read some bytes, such as the page of a scan. It takes them from
// the quota, or else waits for the pool.
func (t *Ticket) Reserve(size int) error {
	if t.HasTurn() {
		return nil
	}
	t.reservation.ReleasePool() // the previous page, or a long count would keep it from other requests
	if t.Memory().TrySet(size) {
		return nil
	}
	return t.AwaitSpace(size)
}

// AwaitSpace waits until the request has some bytes of the pool for its response. It first releases what the
// request holds.
func (t *Ticket) AwaitSpace(size int) error {
	if t == nil {
		return nil
	}
	t.reservation.Release()
	if !t.reservation.AwaitLarge(size, t.sleepUntil(t.waitDeadline())) {
		return admission.ErrNoRoom
	}
	return httpkit.RenewDeadline(t.writer, 0)
}

// BeginLargeEvent waits until a stream has memory for a large part that takes several writes. It returns false
// if the timeout ends first. Otherwise the request keeps that memory until [Ticket.EndLargeEvent].
func (t *Ticket) BeginLargeEvent(timeout time.Duration) bool {
	if t == nil {
		return true
	}
	t.inEvent = t.reservation.AwaitLarge(t.largeBytes(), t.sleepUntil(time.Now().Add(timeout)))
	return t.inEvent
}

// EndLargeEvent releases the memory of [Ticket.BeginLargeEvent].
func (t *Ticket) EndLargeEvent() {
	if t != nil {
		t.inEvent = false
		t.reservation.Release()
	}
}

// waitDeadline returns when a wait that begins now must end.
func (t *Ticket) waitDeadline() time.Time {
	wait := maxWait
	if deadline, ok := t.request.Context().Deadline(); ok {
		wait = min(wait, admission.MaxWait(deadline))
	}
	return time.Now().Add(wait)
}

// sleepUntil returns how the request waits for the pool. It gives up at the deadline.
func (t *Ticket) sleepUntil(deadline time.Time) admission.Sleep {
	if t.waiter == nil {
		t.waiter = task.New()
	}
	return func() bool {
		defer t.waiter.Close()
		defer t.observed.Trace.Since(trace.Admission, time.Now())
		return t.waiter.Await(t.request.Context(), deadline)
	}
}

// Wake implements [admission.Client].
func (t *Ticket) Wake() { t.waiter.Wake() }

// Evict implements [admission.Client]. A client that is still sending can get an error response.
func (t *Ticket) Evict() {
	t.evicted = true
	conn := http.NewResponseController(t.writer)
	if t.status == 0 {
		_ = conn.SetReadDeadline(time.Now()) // it fails only if the connection is closed
	} else {
		_ = conn.SetWriteDeadline(time.Now())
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
		_, _ = io.CopyN(io.Discard, timedReader{t.request.Body, time.Now().Add(largeBodyTimeout)}, api.MaxLargeCommandJSON) // the connection is closed anyway
	}
}
