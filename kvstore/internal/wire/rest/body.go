package rest

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// MaxDrained is the amount of the body that the server reads and discards if it refuses a request
	// that has no [Ticket].
	MaxDrained = 8 << 20
	// largeBodyTimeout limits the time in which a large body must arrive, apart from its waits for memory.
	largeBodyTimeout = time.Minute
)

var (
	errLongBody = errors.New("the body is too long")
	errSlowBody = api.Errorf(api.CodeTimeout, "the body has not arrived within %v; the request was not executed", largeBodyTimeout)
	errEvicted  = api.Errorf(api.CodeUnavailable,
		"the body arrives too slowly while other requests wait for its memory, so the request was not executed: retry")
)

// ReadBody reads a body in JSON of at most limit bytes, or fewer on a node with little memory. It waits
// for memory while it reads a large one, and for a turn before the caller decodes that.
func ReadBody(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, error) {
	t := TicketOf(r.Context())
	allowed := limit
	if t != nil {
		allowed = min(limit, t.maxJSON())
	}
	text, err := read(w, r, t, allowed)
	if errors.Is(err, errLongBody) {
		e := api.Errorf(api.CodeTooLarge, "body: more than %d bytes: split the request, and send large values with PUT %sKEY", allowed, kvwire.PathKV)
		return nil, t.withLimit(e, allowed, limit)
	}
	if err == nil && len(text) > limits.Small.Arguments {
		err = t.AwaitTurn() // decoding takes several times the memory of the text
	}
	return text, cutShort("body", err)
}

// ReadValue is like [ReadBody], for a body that is a value.
func ReadValue(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	t := TicketOf(r.Context())
	allowed := int64(api.MaxLargeValueBytes)
	if t != nil {
		allowed = min(allowed, int64(t.limits.Batch.Single))
	}
	value, err := read(w, r, t, allowed)
	if errors.Is(err, errLongBody) {
		return nil, t.withLimit(api.Errorf(api.CodeTooLarge, "value: more than %d bytes", allowed), allowed, api.MaxLargeValueBytes)
	}
	return value, cutShort("value", err)
}

// maxJSON returns the size of the largest body in JSON. It is lower on a node with little memory, in
// the same proportion as the data of a request, but has room for a single value in base64.
func (t *Ticket) maxJSON() int64 {
	proportional := api.MaxLargeCommandJSON * int64(t.limits.Arguments) / api.MaxLargeCommandBytes
	return max(proportional, int64(t.limits.Batch.Single)*3/2)
}

// withLimit adds the limit to the error for a long body, and how to raise it if the usual one may suffice.
func (t *Ticket) withLimit(e *api.Error, limit, usual int64) error {
	e = e.With("limit", strconv.FormatInt(limit, 10))
	if t == nil || t.request.ContentLength > usual {
		return e
	}
	return message.ExplainLimit(t.limits, e, int(limit)+1, int(usual))
}

// read returns the body, or [errLongBody]. It reads none of a body that announces too great a length.
func read(w http.ResponseWriter, r *http.Request, t *Ticket, limit int64) ([]byte, error) {
	if r.ContentLength > limit {
		return nil, errLongBody
	}
	b := arrivingBody{ticket: t, src: r.Body, data: []byte{}, size: int(r.ContentLength), timeLeft: largeBodyTimeout}
	if r.ContentLength < 0 {
		b.src = http.MaxBytesReader(w, r.Body, limit)
		b.size = int(limit) + 1 // the read of that byte fails
		b.chunked = true
	}
	err := b.readAll()
	if err == nil {
		return b.data, nil
	}
	if errors.As(err, new(*http.MaxBytesError)) {
		return nil, errLongBody
	}
	return nil, err
}

// arrivingBody reads a body into a buffer that grows with what has arrived, as far as its ticket allows.
type arrivingBody struct {
	ticket *Ticket
	src    io.Reader
	// size is the announced length. For a chunked body, it is more than the limit.
	size    int
	chunked bool
	data    []byte
	// timeLeft is how much longer the client may send while it holds memory of the pool.
	timeLeft time.Duration
}

func (b *arrivingBody) readAll() error {
	for len(b.data) < b.size {
		if len(b.data) == cap(b.data) {
			if err := b.grow(); err != nil {
				return err
			}
		}
		err := b.fill()
		isEOF := errors.Is(err, io.EOF)
		if isEOF && (b.chunked || len(b.data) == b.size) {
			break
		}
		if isEOF {
			return io.ErrUnexpectedEOF
		}
		if err != nil {
			return err
		}
	}
	if b.ticket != nil {
		b.ticket.unread = false
	}
	return nil
}

// nextSize returns the size to which the full buffer grows. The first one is free, so a client that only
// announces a length takes nothing from others.
func (b *arrivingBody) nextSize() int {
	arrived := len(b.data)
	switch {
	case b.chunked && arrived < smallBytes:
		return min(max(2*arrived, bytes.MinRead), smallBytes, b.size)
	case b.chunked:
		return min(2*arrived, b.size)
	case arrived == 0 && b.size > 2*admission.FreeBytes:
		return admission.FreeBytes
	default:
		return admission.NextInput(arrived, b.size)
	}
}

func (b *arrivingBody) grow() error {
	size := b.nextSize()
	isLarge := size > smallBytes || !b.chunked && b.size > smallBytes
	if err := b.ticket.admitInput(size, isLarge); err != nil {
		return err
	}
	b.data = memory.AppendLong(make([]byte, 0, size), b.data)
	return nil
}

// admitInput waits until the request has memory for a buffer of its body.
func (t *Ticket) admitInput(size int, isLarge bool) error {
	if t == nil || size <= admission.FreeBytes {
		return nil
	}
	r := &t.reservation
	if !isLarge && r.Pooled() == 0 && r.TryInput(size) {
		return nil
	}
	t.unread = true
	if !r.AwaitInput(size, t.sleepUntil(t.waitDeadline())) {
		return admission.ErrNoRoom
	}
	return httpkit.RenewDeadline(t.writer, 0) // the node may still have to write "100 Continue"
}

// fill reads once into the free part of the buffer.
func (b *arrivingBody) fill() error {
	t := b.ticket
	if t == nil || t.reservation.Pooled() == 0 {
		_, err := b.readSome()
		return err
	}
	if b.timeLeft < 0 {
		return errSlowBody
	}
	began := time.Now()
	t.reservation.BeginTransfer()
	n, err := b.readSome()
	t.reservation.EndTransfer(n)
	b.timeLeft -= time.Since(began)
	if t.evicted {
		return errEvicted
	}
	return err
}

// readSome reads at most chunkBytes, because one read of a chunked body can last until its buffer is full.
func (b *arrivingBody) readSome() (int, error) {
	free := b.data[len(b.data):cap(b.data)]
	began := time.Now()
	n, err := b.src.Read(free[:min(len(free), chunkBytes)])
	if b.ticket != nil {
		b.ticket.traceClient(began)
		b.ticket.observed.Transferred(n, 0)
	}
	b.data = b.data[:len(b.data)+n]
	return n, err
}

// timedReader is a body that must arrive by a deadline. A client that sends a byte now and then would
// never run into [httpkit.BodyTimeout].
type timedReader struct {
	io.Reader
	deadline time.Time
}

func (r timedReader) Read(p []byte) (int, error) {
	if time.Now().After(r.deadline) {
		return 0, errSlowBody
	}
	return r.Reader.Read(p)
}

// cutShort returns the API error for a body that did not arrive completely, or
// nil if err is nil.
func cutShort(what string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*api.Error)):
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return api.Errorf(api.CodeTimeout, "%s: no more of the body arrived for %v; the request was not executed", what, httpkit.BodyTimeout)
	default:
		return api.Errorf(api.CodeBadRequest, "%s: the body ended early: %v", what, err)
	}
}

// WithExample adds an example of a valid body to an error of JSON, which may be nil.
func WithExample(err error, example string) error {
	if refused := (*api.Error)(nil); err == nil || errors.As(err, &refused) {
		return err
	}
	return api.Errorf(api.CodeBadRequest, "body: %v: send JSON like %s", err, example)
}
