package rest

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/body"
	"github.com/skshohagmiah/clusterkit/internal/base/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// MaxDrained is the amount of the body that the server reads and discards if it refuses a request
	// that has no [Ticket].
	MaxDrained = 8 << 20
	// largeBodyTimeout limits the time in which a large body must arrive, because others may wait for its space.
	largeBodyTimeout = time.Minute
)

var (
	errLongBody = errors.New("the body is too long")
	errSlowBody = api.Errorf(api.CodeTimeout, "the body has not arrived within %v; the request was not executed", largeBodyTimeout)
)

// ReadBody reads a body in JSON of at most limit bytes, or fewer on a node with little memory. It waits
// for space in the [Room] before it reads a large one, and for a turn before the caller decodes that.
func ReadBody(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, error) {
	t := TicketOf(r.Context())
	allowed := limit
	if t != nil {
		allowed = min(limit, t.room.maxJSON())
	}
	text, err := read(w, r, t, allowed)
	if errors.Is(err, errLongBody) {
		e := api.Errorf(api.CodeTooLarge, "body: more than %d bytes: split the request, and send large values with PUT %sKEY", allowed, api.PathKV)
		return nil, t.withLimit(e, allowed, limit)
	}
	if err == nil && len(text) > limits.Small.Arguments {
		err = t.AwaitTurn() // decoding takes several times the memory of the text
	}
	return text, CutShort("body", err)
}

// ReadValue is like [ReadBody], for a body that is a value.
func ReadValue(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	t := TicketOf(r.Context())
	allowed := int64(api.MaxLargeValueBytes)
	if t != nil {
		allowed = min(allowed, int64(t.room.limits.Batch.Single))
	}
	value, err := read(w, r, t, allowed)
	if errors.Is(err, errLongBody) {
		return nil, t.withLimit(api.Errorf(api.CodeTooLarge, "value: more than %d bytes", allowed), allowed, api.MaxLargeValueBytes)
	}
	return value, CutShort("value", err)
}

// withLimit adds the limit to the error for a long body, and how to raise it if the usual one may suffice.
func (t *Ticket) withLimit(e *api.Error, limit, usual int64) error {
	e = e.With("limit", strconv.FormatInt(limit, 10))
	if t == nil || t.request.ContentLength > usual {
		return e
	}
	return message.ExplainLimit(t.room.limits, e, int(limit)+1, int(usual))
}

// read returns the body, or [errLongBody]. It reads none of a body that announces too great a length.
func read(w http.ResponseWriter, r *http.Request, t *Ticket, limit int64) ([]byte, error) {
	switch size := r.ContentLength; {
	case size > limit:
		return nil, errLongBody
	case size < 0:
		return readChunked(http.MaxBytesReader(w, r.Body, limit), t, limit)
	case size <= freeBytes && t.claimInput(int(size)):
		return body.Read(r.Body, int(size))
	default:
		if err := t.AwaitSpace(size); err != nil {
			return nil, err
		}
		t.setUnread(false)
		return readLarge(inTime(r.Body), int(size))
	}
}

// readLarge reads a body that has space in the [Room]. Once its first megabyte has arrived, it allocates
// the rest at once. A buffer that doubles would touch more than twice the memory.
func readLarge(r io.Reader, size int) ([]byte, error) {
	first, err := body.Read(r, min(size, freeBytes))
	if err != nil || len(first) == size {
		return first, err
	}
	return body.ReadTrusting(io.MultiReader(bytes.NewReader(first), r), size, size)
}

// readChunked reads a body of unknown length. If that turns out to be large, or too large for the input
// quota, it takes space for the limit.
func readChunked(limited io.Reader, t *Ticket, limit int64) ([]byte, error) {
	var b bytes.Buffer
	allowed := memory.FreeBytes
	_, err := b.ReadFrom(io.LimitReader(limited, int64(allowed)))
	for err == nil && b.Len() == allowed && allowed < freeBytes {
		doubled := min(2*allowed, freeBytes)
		if !t.claimInput(doubled) {
			break
		}
		allowed = doubled
		_, err = b.ReadFrom(io.LimitReader(limited, int64(allowed-b.Len())))
	}
	if err == nil && b.Len() == allowed {
		t.setUnread(true)
		if err := t.AwaitSpace(limit); err != nil {
			return nil, err
		}
		_, err = b.ReadFrom(inTime(limited))
	}
	if errors.As(err, new(*http.MaxBytesError)) {
		return nil, errLongBody
	}
	t.setUnread(false)
	return b.Bytes(), err
}

func (t *Ticket) claimInput(size int) bool { return t == nil || t.input.TrySet(size) }

func (t *Ticket) setUnread(unread bool) {
	if t != nil {
		t.unread = unread
	}
}

// timedReader is a body that must arrive by a deadline. A client that sends a byte now and then would
// never run into [body.Timeout].
type timedReader struct {
	io.Reader
	deadline time.Time
}

func inTime(r io.Reader) io.Reader { return timedReader{r, time.Now().Add(largeBodyTimeout)} }

func (r timedReader) Read(p []byte) (int, error) {
	if time.Now().After(r.deadline) {
		return 0, errSlowBody
	}
	return r.Reader.Read(p)
}

// CutShort returns the API error for a body that did not arrive completely, or
// nil if err is nil.
func CutShort(what string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*api.Error)):
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return api.Errorf(api.CodeTimeout, "%s: no more of the body arrived for %v; the request was not executed", what, body.Timeout)
	default:
		return api.Errorf(api.CodeBadRequest, "%s: the body ended early: %v", what, err)
	}
}
