package peer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
)

// Call sends a question to the node at addr, once, and returns its answer. The package comment
// lists the errors. With an error, the answer is the zero value.
func (e *Endpoint[Q, A]) Call(ctx context.Context, c *Client, addr string, question Q) (A, error) {
	return e.CallWith(ctx, c, addr, question, WaitOptions{})
}

// CallWith is like [Endpoint.Call], for a call that waits. The options have an effect only on a shared
// connection, see [Shared].
func (e *Endpoint[Q, A]) CallWith(ctx context.Context, c *Client, addr string, question Q, o WaitOptions) (A, error) {
	var none A
	response, err := e.send(ctx, c, addr, question, o)
	if err != nil {
		return none, err
	}
	defer response.Close()

	limit := cmp.Or(e.MaxAnswerBytes, DefaultMaxBytes)
	body, err := response.readAll(limit + 1)
	switch {
	case err != nil:
		return none, e.unanswered(err)
	case int64(len(body)) > limit:
		return none, e.unanswered(fmt.Errorf("%w: more than %d bytes", ErrTooLarge, limit))
	case !response.succeeded():
		return none, e.refused(response, body)
	case e.Answer.Decode == nil:
		return none, nil
	}
	answer, err := e.Answer.Decode(body)
	if err != nil {
		return none, e.unanswered(fmt.Errorf("%w: %w", ErrMalformed, err))
	}
	return answer, nil
}

// Open is like [Endpoint.Call], but leaves reading the answer to the caller, which must close the
// response. MaxAnswerBytes limits only the text of a refusal.
func (e *Endpoint[Q, A]) Open(ctx context.Context, c *Client, addr string, question Q) (*Response, error) {
	response, err := e.send(ctx, c, addr, question, WaitOptions{})
	if err != nil {
		return nil, err
	}
	if response.succeeded() {
		return response, nil
	}
	defer response.Close()
	text, _ := io.ReadAll(io.LimitReader(response, cmp.Or(e.MaxAnswerBytes, DefaultMaxBytes))) // the status says enough
	return nil, e.refused(response, text)
}

// Response is an answer whose status has arrived, and whose body may still be arriving.
type Response struct {
	Status int
	Header http.Header
	// Length is the announced size of the body, or -1.
	Length int64

	body   io.ReadCloser
	cancel context.CancelFunc
}

// Read reads the body.
func (r *Response) Read(p []byte) (int, error) { return r.body.Read(p) }

// readAll reads the body up to a limit. A body of a known length takes one allocation.
func (r *Response) readAll(limit int64) ([]byte, error) {
	if r.Length < 0 || r.Length > limit {
		return io.ReadAll(io.LimitReader(r, limit))
	}
	body := make([]byte, r.Length)
	_, err := io.ReadFull(r, body)
	return body, err
}

// Close ends the call. Its connection is reused if the whole body has been read.
func (r *Response) Close() {
	r.body.Close()
	r.cancel()
}

func (r *Response) succeeded() bool { return r.Status/100 == 2 }

// send sends the question, and waits for the status of the answer.
func (e *Endpoint[Q, A]) send(ctx context.Context, c *Client, addr string, question Q, o WaitOptions) (*Response, error) {
	if e.Lane == Shared {
		return e.sendShared(ctx, c, addr, question, o)
	}
	return e.sendHTTP(ctx, c.lanes[e.Lane], c.cluster(), addr, question)
}

// sendHTTP sends the question as an HTTP request, which has a connection to itself until it ends.
func (e *Endpoint[Q, A]) sendHTTP(ctx context.Context, lane *http.Client, cluster, addr string, question Q) (*Response, error) {
	call, cancel := e.withTimeout(ctx)
	req, err := e.newRequest(call, addr, cluster, question)
	if err != nil {
		cancel()
		return nil, &NotExecuted{err}
	}
	var silence *silenceTimer
	if e.LongAnswer {
		cancel() // the request has told the other node its deadline
		call, silence = untilSilent(ctx, e.Timeout)
		cancel = silence.stop
	}

	// net/http does not replay a POST without an idempotency key, except when
	// nothing of it was written.
	var sent atomic.Bool
	call = httptrace.WithClientTrace(call, &httptrace.ClientTrace{
		GetConn:      func(string) { sent.Store(false) },
		WroteHeaders: func() { sent.Store(true) },
	})
	resp, err := lane.Do(req.WithContext(call)) //nolint:bodyclose // Response.Close closes it
	if err != nil {
		cancel()
		if !sent.Load() {
			return nil, &NotExecuted{err}
		}
		return nil, e.unanswered(err)
	}
	if silence != nil {
		resp.Body = silence.watch(resp.Body)
	}
	return &Response{
		Status: resp.StatusCode,
		Header: resp.Header,
		Length: resp.ContentLength,
		body:   resp.Body,
		cancel: cancel,
	}, nil
}

func (e *Endpoint[Q, A]) newRequest(ctx context.Context, addr, cluster string, question Q) (*http.Request, error) {
	target := e.Path
	if e.URL != nil {
		target = e.URL(question)
	}
	var body []byte
	if e.Question.Encode != nil {
		encoded, err := e.Question.Encode(question)
		if err != nil {
			return nil, err
		}
		body = encoded
	}
	// The scheme is http also with TLS, which the dial function adds.
	req, err := http.NewRequestWithContext(ctx, e.Method, "http://"+addr+target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if cluster != "" {
		req.Header.Set(ClusterHeader, cluster)
	}
	if e.Accept != "" {
		req.Header.Set("Accept", e.Accept)
	}
	if e.Header != nil {
		e.Header(ctx, req.Header)
	}
	return req, nil
}

// unanswered returns the error of a call that was sent, and got no usable answer.
func (e *Endpoint[Q, A]) unanswered(cause error) error {
	if e.ReadOnly || e.Method == http.MethodGet {
		return &NotExecuted{cause}
	}
	return errors.Join(ErrOutcomeUnknown, cause)
}

// refused returns the error of a call whose answer is no success.
func (e *Endpoint[Q, A]) refused(answer *Response, body []byte) error {
	refusal := &Refusal{Status: answer.Status, Header: answer.Header, Body: body}
	if e.DecodeError != nil {
		return e.DecodeError(refusal)
	}
	return refusal
}
