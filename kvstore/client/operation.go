package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-retryablehttp"

	secured "github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// maxErrorBytes limits the body of an unsuccessful answer.
const maxErrorBytes = 64 << 10

// repeatFor is the time in which the client retries a write with an ID. It is well
// below the time for which the cluster remembers the ID.
const repeatFor = api.RememberedFor / 2 * time.Millisecond

// operation is one call of the client, including all its attempts. Only the
// goroutine of the call uses it, except for sent.
type operation struct {
	write bool
	// probe checks that a node responds before each attempt. Writes need it to
	// avoid unknown outcomes. Other requests use it to skip unresponsive nodes
	// sooner.
	probe     bool
	want      want
	maxAnswer int
	// id, if set, makes it safe to retry a write.
	id *api.RequestID
	// collections is the value of [kvwire.HeaderCollections], if the request has one.
	collections string
	// accept is the value of the header Accept, if the request has one.
	accept string
	// wait is how long the node may keep the request waiting. It adds to the timeout.
	wait time.Duration
	// large is set once the request is known to be a large one, or to wait for one. Its attempts then
	// have no timeout of their own, and may take until [Client.largeTimeout].
	large bool
	// decode decodes the body of a successful answer. It may be nil.
	decode func(body []byte) error
	// near, if set, is the node for the next attempt over HTTP, in place of the current endpoint.
	near string
	// class selects the pool of slot, which the operation holds while it uses HTTP.
	class requestClass
	slot  *slot
	// addr and cluster are the destination of the current attempt.
	addr    string
	cluster *clusterview.Cluster
	// onlyIn, if set, is the only cluster in which the operation may run. A version, a fencing token or
	// a request ID that may have been executed has no meaning in another one.
	onlyIn *clusterview.Cluster
	// sent is set by the write loop of the connection when it has written the
	// request header of the current attempt.
	sent atomic.Bool

	verdict verdict
	// reason is the detail "reason" of the last answer. restart is set if that answer has ended the
	// attempts, so that they can go on with large set.
	reason  string
	restart bool
	// unsure is true if an attempt with the ID may have been executed.
	unsure bool
	answer *answer
	// cause is the most informative failure so far, and says is its weight.
	cause error
	says  weight
	stall clusterview.Stall[*api.Error]
	// began is the start of the first attempt.
	began time.Time
}

// weight orders failures by how much they reveal about the cluster.
type weight int

const (
	timeUp weight = iota
	slowConnect
	notConnected
	noAnswer
	wrongToken
	answered
)

type operationKey struct{}

// begin starts the operation's clock, unless it already runs.
func (op *operation) begin() {
	if op.began.IsZero() {
		op.began = time.Now()
		op.stall = clusterview.BeginStallAt[*api.Error](op.began)
	}
}

// enter sets the cluster of the next attempt, or returns why the operation cannot run there.
func (op *operation) enter(cluster *clusterview.Cluster) error {
	op.cluster = cluster
	return cluster.SameAs(op.onlyIn)
}

func (c *Client) write(ctx context.Context, method, path string, body []byte, op *operation) (*answer, error) {
	op.write, op.probe = true, true
	return c.do(ctx, c.writes, method, path, body, op)
}

func (c *Client) do(ctx context.Context, r retrier, method, path string, body []byte, op *operation) (*answer, error) {
	op.begin()
	if len(body) > limits.Small.Value {
		op.large = true
	}
	if !op.large {
		a, err := c.attempts(ctx, r, c.timeout, method, path, body, op)
		if !op.restart {
			return a, err
		}
	}
	op.large = true
	op.probe = true
	return c.attempts(ctx, c.writes, c.largeTimeout, method, path, body, op)
}

// attempts sends the request until the verdict is final, the timeout has passed since the operation began,
// or the operation must restart.
func (c *Client) attempts(
	ctx context.Context, r retrier, timeout time.Duration, method, path string, body []byte, op *operation,
) (*answer, error) {
	deadline := op.began.Add(op.timeout(timeout + op.wait))
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if !c.transport.admit(ctx, op, deadline) {
		return op.result(ctx)
	}
	defer op.releaseSlot()
	ctx = context.WithValue(op.trace(ctx), operationKey{}, op)

	var raw any
	if len(body) > 0 {
		raw = body
	}
	req, err := retryablehttp.NewRequestWithContext(ctx, method, "http://node"+c.inDatabase(path), raw) // the transport sets the host
	if err != nil {
		return nil, err
	}
	if op.id != nil {
		req.Header.Set(kvwire.HeaderClient, op.id.Client)
		req.Header.Set(kvwire.HeaderSeq, strconv.FormatUint(op.id.Seq, 10))
	}
	req.Header.Set(kvwire.HeaderLarge, kvwire.LargeAsk)
	if op.large {
		req.Header.Set(kvwire.HeaderLarge, kvwire.LargeAllow)
	}
	if op.collections != "" {
		req.Header.Set(kvwire.HeaderCollections, op.collections)
	}
	if op.class == lockRequest {
		req.Header.Set(kvwire.HeaderProcess, process())
	}
	if op.accept != "" {
		req.Header.Set("Accept", op.accept)
	}
	_, _ = r.Do(req) // the outcome is in op
	return op.result(ctx)
}

// timeout returns the time for all attempts, given that of the client.
func (op *operation) timeout(configured time.Duration) time.Duration {
	if op.id != nil {
		return min(configured, repeatFor)
	}
	return configured
}

// result returns the answer, or the error that follows from the last verdict.
func (op *operation) result(ctx context.Context) (*answer, error) {
	switch op.verdict {
	case succeeded:
		return op.answer, nil
	case refused:
		return nil, op.cause
	case again:
		if !op.unsure {
			return nil, op.gaveUp(ctx)
		}
		fallthrough
	default:
		if errors.Is(op.cause, api.ErrOutcomeUnknown) {
			return nil, op.cause
		}
		return nil, fmt.Errorf("%w: %w", api.ErrOutcomeUnknown, op.cause)
	}
}

// gaveUp returns the error of an operation that was not executed before its
// deadline.
func (op *operation) gaveUp(ctx context.Context) error {
	reason := api.Errorf(api.CodeUnavailable, "not executed: no node could serve the request in time")
	ending := ctx.Err()
	switch {
	case ending == nil:
		ending = context.DeadlineExceeded // too little time is left for another attempt
	case errors.Is(ending, context.Canceled):
		reason = api.Errorf(api.CodeUnavailable, "not executed: interrupted before a node could serve the request")
	}
	return because{fmt.Errorf("%w: %w", reason, op.cause), ending}
}

// trace returns a context whose hooks record whether an attempt was sent. The
// transport itself reconnects only if it has written nothing, or for a read.
func (op *operation) trace(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn:      func(string) { op.sent.Store(false) },
		WroteHeaders: func() { op.sent.Store(true) },
	})
}

// settle records the verdict on the attempt that has just ended.
func (op *operation) settle(resp *http.Response, err error) {
	a := attempt{write: op.write, want: op.want}
	if err == nil {
		a.answer, err = op.receive(resp)
	} else if rejection := clusterview.RejectionIn(err); rejection != nil {
		a.answer = &answer{apiErr: rejection}
		err = nil
	}
	a.sent, a.err = op.sent.Load(), err
	op.conclude(a)
	if op.slot != nil {
		op.slot.record(op.verdict)
	}
}

// conclude records the verdict on an attempt, over HTTP or on a binary connection.
func (op *operation) conclude(a attempt) {
	var err error
	op.answer = a.answer
	op.verdict, err = a.judge()
	op.reason = a.reason()
	// A node with little memory may refuse a large request before it looks up the ID.
	mayBeUnseen := op.large && errors.Is(err, api.ErrTooLarge)
	switch {
	case op.reason == kvwire.ReasonLarge && !op.large:
		op.verdict = again
	case op.verdict == unknown && op.id != nil:
		op.verdict, op.unsure = again, true
		op.onlyIn = op.cluster
	case op.unsure && clusterview.IsFinal(err):
		op.verdict = unknown
		err = api.Errorf(api.CodeOutcomeUnknown, "the write may have been executed, and cannot be retried: %v", err)
	case op.verdict == refused && op.unsure && (a.refusedUnseen() || mayBeUnseen):
		op.verdict = unknown
	}
	if err != nil {
		op.blame(a, err)
	}
}

// turnsLarge reports whether the last answer has shown that the operation must set large.
func (op *operation) turnsLarge() bool {
	return !op.large && (op.reason == kvwire.ReasonLarge || op.reason == api.ReasonBehindLarge)
}

// mayRetry reports whether the last verdict allows another attempt, and shouldRetry does. That is not asked
// if the node has only told the client to repeat the request as a large one.
func (op *operation) mayRetry(ctx context.Context, shouldRetry func(Retry) bool) bool {
	if op.verdict != again || ctx.Err() != nil {
		return false
	}
	return op.reason == kvwire.ReasonLarge || shouldRetry(Retry{Stalled: op.stall.Duration, Cause: op.stall.Cause})
}

// blame records err as the cause of the failure, unless the operation continues
// and an earlier failure was more informative.
func (op *operation) blame(a attempt, err error) {
	says := noAnswer
	switch {
	case op.reason == kvwire.ReasonLarge: // it is no failure
		says = timeUp
	case a.answer != nil:
		says = answered
	case secured.IsMismatch(err):
		says = wrongToken
	case isContextError(err):
		says = timeUp
	case errors.Is(err, errNoTimeLeft):
		says = slowConnect
	case clusterview.NotConnected(err):
		says = notConnected
	}
	if op.verdict != refused || a.answer.apiErr == nil {
		err = failureAt(op.addr, err)
	}
	op.stall.Add(op.addr, err)
	if op.verdict != again || says >= op.says {
		op.cause, op.says = err, says
	}
}

// failureAt returns the error of an attempt in plain words, with the address of the node.
func failureAt(addr string, err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err
	}
	switch {
	case errors.Is(err, context.Canceled):
		err = because{errors.New("interrupted before the node answered"), err}
	case errors.Is(err, context.DeadlineExceeded):
		err = because{errors.New("no answer in time"), err}
	}
	return fmt.Errorf("%s: %w", addr, err)
}

// because adds a cause to an error for [errors.Is], without changing its text.
type because struct {
	error
	cause error
}

func (b because) Unwrap() []error { return []error{b.error, b.cause} }

func isContextError(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// receive reads the complete answer and closes its body. An incomplete answer is an
// error.
func (op *operation) receive(resp *http.Response) (*answer, error) {
	defer resp.Body.Close()
	limit := op.maxAnswer
	if resp.StatusCode != http.StatusOK {
		limit = maxErrorBytes
	}
	body, err := readBody(resp, limit+1)
	if err != nil {
		return nil, fmt.Errorf("read the answer: %w", err)
	}
	resp.Body = io.NopCloser(bytes.NewReader(nil))
	if len(body) > limit {
		return nil, fmt.Errorf("the answer is longer than %d bytes", limit)
	}
	a := &answer{status: resp.StatusCode, version: resp.Header.Get(kvwire.HeaderVersion), body: body}
	a.libraryOnly = resp.Header.Get(protocol.StoreHeader) == protocol.NoStore
	if ms, err := strconv.ParseInt(resp.Header.Get(kvwire.HeaderTTL), 10, 64); err == nil {
		a.ttl = time.Duration(ms) * time.Millisecond
	}
	switch {
	case resp.StatusCode >= http.StatusBadRequest:
		a.apiErr = decodeError(body)
	case resp.StatusCode == http.StatusOK && op.decode != nil:
		if err := op.decode(body); err != nil {
			return nil, fmt.Errorf("the answer cannot be decoded: %w", err)
		}
	}
	return a, nil
}

// readBody reads up to limit bytes of a response. It allocates only once for a page of a known length.
func readBody(resp *http.Response, limit int) ([]byte, error) {
	if resp.ContentLength <= 0 || resp.ContentLength > int64(min(limit, 2*kvwire.MaxScanBytes)) || resp.Body == http.NoBody {
		return io.ReadAll(io.LimitReader(resp.Body, int64(limit)))
	}
	body := make([]byte, resp.ContentLength)
	_, err := io.ReadFull(resp.Body, body)
	return body, err
}

// errNoRoute replaces the error for a path that the node does not know. Callers would take that for a missing key.
var errNoRoute = api.Errorf(api.CodeConflict, "the node does not serve this request: use nodes of the store, and upgrade them if they are older than this client")

// decodeError returns the API error in a body, or nil if there is none.
func decodeError(body []byte) *api.Error {
	var b api.ErrorBody
	isJSON := json.Unmarshal(body, &b) == nil
	if !isJSON || b.Error == nil || b.Error.Code == "" {
		return nil
	}
	if b.Error.Code == api.CodeNotFound && strings.Contains(b.Error.Message, "there is no such endpoint") {
		return errNoRoute
	}
	return b.Error
}
