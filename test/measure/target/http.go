package target

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	dialTimeout   = time.Second
	maxAnswer     = 8 << 20
	idleFor       = 15 * time.Second
	idleUnlimited = 1 << 16
)

// httpTarget uses the store through its HTTP API.
type httpTarget struct {
	nodes     []string
	rotation  *rotation
	timeout   time.Duration
	transport *http.Transport
	login     identity.Login
	scheme    string
}

func newHTTP(o Options) (*httpTarget, error) {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	t := &httpTarget{nodes: o.Endpoints, rotation: newRotation(len(o.Endpoints)), timeout: o.Timeout, login: o.Login, transport: &http.Transport{
		DialContext:         o.dialBriefly,
		Protocols:           protocols,
		DisableCompression:  true,
		MaxIdleConnsPerHost: idleUnlimited,
		IdleConnTimeout:     idleFor,
	}}
	var err error
	t.scheme, err = o.Login.Prepare(t.transport)
	return t, err
}

func (t *httpTarget) Supports(Kind) bool { return true }

func (t *httpTarget) Close() error {
	t.transport.CloseIdleConnections()
	return nil
}

func (t *httpTarget) Do(ctx context.Context, op Op) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	switch op.Kind {
	case Scan:
		return t.scanRange(ctx, op)
	case ScanPrefix:
		return t.scan(ctx, op)
	case Update:
		return t.update(ctx, op)
	}
	request, err := requestOf(op)
	if err != nil {
		return Result{}, err
	}
	answer, err := t.send(ctx, request)
	if err == nil {
		return answer.result(op)
	}
	if op.IsRead() {
		err = failed(err)
	}
	return Result{}, err
}

// commit executes a batch whose results are not needed.
func (t *httpTarget) commit(ctx context.Context, commands []api.Command) error {
	body, err := json.Marshal(api.Batch{Commands: commands})
	if err != nil {
		return failed(err)
	}
	answer, err := t.send(ctx, httpRequest{method: http.MethodPost, path: kvwire.PathBatch, body: body})
	if err != nil || answer.status == http.StatusOK {
		return err
	}
	return answer.failure()
}

// httpRequest is an operation as an HTTP request.
type httpRequest struct {
	method, path string
	header       http.Header
	body         []byte
}

func requestOf(op Op) (httpRequest, error) {
	r := httpRequest{method: http.MethodGet, path: kvwire.PathKV + url.PathEscape(op.Key)}
	var (
		body any
		err  error
	)
	switch op.Kind {
	case Get:
	case Set, Create, CompareAndSet:
		r.method, r.body = http.MethodPut, op.Value
		switch op.Kind {
		case Create:
			r.header = http.Header{"If-None-Match": {"*"}}
		case CompareAndSet:
			r.header = http.Header{"If-Match": {`"` + op.Version + `"`}}
		}
	case Delete:
		r.method = http.MethodDelete
	case Increment:
		r.method = http.MethodPost
		r.path += fmt.Sprintf("?%s=%s&%s=%d", kvwire.QueryOp, api.OpIncrement, kvwire.QueryDelta, op.Delta)
	case Append:
		r.method, r.body = http.MethodPost, op.Value
		r.path += fmt.Sprintf("?%s=%s", kvwire.QueryOp, api.OpAppend)
	case MGet:
		keys := api.Keys{Keys: make([][]byte, len(op.Ops))}
		for i, o := range op.Ops {
			keys.Keys[i] = []byte(o.Key)
		}
		r.method, r.path, body = http.MethodPost, kvwire.PathMGet, keys
	case Batch, Transaction:
		r.method, r.path = http.MethodPost, kvwire.PathBatch
		b := api.Batch{}
		b.Commands, err = commandsOf(op.Ops)
		body = b
	default:
		err = unsupported(op.Kind)
	}
	if err == nil && body != nil {
		r.body, err = json.Marshal(body)
	}
	return r, err
}

// httpAnswer is a complete HTTP response.
type httpAnswer struct {
	status  int
	version string
	body    []byte
}

// send sends a request to one node. It tries the next node only if the first
// one did not accept a connection.
func (t *httpTarget) send(ctx context.Context, r httpRequest) (httpAnswer, error) {
	var err error
	for range t.nodes {
		n := t.rotation.next()
		var (
			answer httpAnswer
			sent   bool
		)
		answer, sent, err = t.sendTo(ctx, t.nodes[n], r)
		if err == nil {
			return answer, nil
		}
		t.rotation.shun(n)
		if sent {
			return answer, err
		}
		err = failed(err)
		if ctx.Err() != nil {
			break
		}
	}
	return httpAnswer{}, err
}

// sendTo sends a request to a node. sent reports whether the request may have
// left this machine. The transport retries only reads.
func (t *httpTarget) sendTo(ctx context.Context, addr string, r httpRequest) (a httpAnswer, sent bool, err error) {
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { sent = true }})
	var body io.Reader = http.NoBody
	if len(r.body) > 0 {
		body = bytes.NewReader(r.body)
	}
	req, err := http.NewRequestWithContext(ctx, r.method, t.scheme+"://"+addr+r.path, body)
	if err != nil {
		return a, false, err
	}
	req.Header.Set(kvwire.HeaderAPIVersion, api.Version)
	t.login.Authorize(req.Header)
	maps.Copy(req.Header, r.header)
	if deadline, ok := ctx.Deadline(); ok {
		req.Header.Set(kvwire.HeaderTimeout, strconv.FormatInt(max(1, time.Until(deadline).Milliseconds()), 10))
	}
	resp, err := t.transport.RoundTrip(req)
	if err != nil {
		return a, sent, fmt.Errorf("%s: %w", addr, err)
	}
	defer resp.Body.Close()
	a = httpAnswer{status: resp.StatusCode, version: resp.Header.Get(kvwire.HeaderVersion)}
	if a.body, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswer+1)); err == nil && len(a.body) > maxAnswer {
		err = fmt.Errorf("the answer is longer than %d bytes", maxAnswer)
	}
	if err != nil {
		return a, true, fmt.Errorf("%s: read the answer: %w", addr, err)
	}
	return a, true, nil
}

// result converts the response to the result of an operation.
func (a httpAnswer) result(op Op) (Result, error) {
	switch {
	case a.status == http.StatusNoContent && (op.Kind == Set || op.Kind == Delete):
		return Result{Version: a.version}, nil
	case a.status == http.StatusNoContent && (op.Kind == Create || op.Kind == CompareAndSet):
		return Result{Met: true, Version: a.version}, nil
	case a.status == http.StatusOK && op.Kind == Get:
		return Result{Found: true, Value: a.body, Version: a.version}, nil
	case a.status == http.StatusOK && (op.Kind == Increment || op.Kind == Append):
		var r api.Result
		if err := json.Unmarshal(a.body, &r); err != nil {
			return Result{}, fmt.Errorf("the answer is not a result: %w", err)
		}
		return resultOf(op, r), nil
	case a.status == http.StatusOK && (op.Kind == MGet || op.Kind.IsAtomic()):
		var r api.BatchAnswer
		if err := json.Unmarshal(a.body, &r); err != nil {
			return Result{}, fmt.Errorf("the answer is not a list of results: %w", err)
		}
		if len(r.Results) != len(op.Ops) {
			return Result{}, fmt.Errorf("%d results for %d operations", len(r.Results), len(op.Ops))
		}
		return Result{Results: resultsOf(op.Ops, r.Results)}, nil
	}
	err := a.failure()
	switch {
	case errors.Is(err, api.ErrNotFound) && op.Kind == Get:
		return Result{}, nil
	case errors.Is(err, api.ErrConditionFailed) && !op.Kind.IsAtomic():
		return Result{}, nil
	case op.IsRead():
		err = failed(err)
	}
	return Result{}, err
}

// failure returns the error of an unsuccessful response.
func (a httpAnswer) failure() error {
	var e api.ErrorBody
	if json.Unmarshal(a.body, &e) != nil || e.Error == nil {
		return fmt.Errorf("HTTP %d: %.200q", a.status, a.body)
	}
	err := fmt.Errorf("HTTP %d: %w", a.status, e.Error)
	if client.IsCertain(err) {
		return failed(err)
	}
	return err
}
