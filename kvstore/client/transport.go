package client

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"sync/atomic"
	"time"

	secured "github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
)

const (
	pathLive = "/livez"
	// probeTimeout limits a probe. A quarter of the operation's remaining time is
	// another limit.
	probeTimeout = 500 * time.Millisecond
)

// transport sends the requests of all operations. Before it sends a write to a
// node that has not answered recently, it probes the node. The reason: if the
// process of a node hangs, its kernel still accepts the request, and the outcome
// of the write is then unknown.
type transport struct {
	http   *http.Transport
	ring   *endpoints
	login  secured.Login
	scheme string
	// offered is set when a response says that the node accepts binary connections.
	offered *atomic.Bool
}

// newTransport returns the transport. Writes depend on its details: its
// connection hooks prove that a request was not sent, and HTTP/1 without a proxy
// sends a request only once. This is why [Config] has no field for an
// http.Client.
func newTransport(dial func(ctx context.Context, network, address string) (net.Conn, error), ring *endpoints, login secured.Login) (*transport, error) {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	t := &transport{ring: ring, login: login, offered: new(atomic.Bool), http: &http.Transport{
		DialContext:         dial,
		Protocols:           protocols,
		DisableCompression:  true,
		MaxIdleConnsPerHost: idleConns,
		IdleConnTimeout:     idleConnTimeout,
	}}
	var err error
	t.scheme, err = login.Prepare(t.http)
	return t, err
}

// CloseIdleConnections is called by [http.Client.CloseIdleConnections].
func (t *transport) CloseIdleConnections() { t.http.CloseIdleConnections() }

// RoundTrip implements [http.RoundTripper] for the requests of operations. It sends
// each request to the current endpoint, whatever host its URL has.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	op := operationOf(req.Context())
	op.sent.Store(false)
	if op.near != "" {
		op.place = outsideRing
		op.addr = op.near
		op.near = "" // a further attempt goes to the endpoints
		return t.http.RoundTrip(t.addressed(req, op.addr))
	}
	op.place, op.addr = t.ring.pick()
	if op.probe && !t.ring.answeredRecently(op.place) {
		if err := t.probe(req.Context(), op.addr); err != nil {
			if req.Body != nil {
				_ = req.Body.Close()
			}
			return nil, err
		}
		t.ring.answered(op.place)
	}
	resp, err := t.http.RoundTrip(t.addressed(req, op.addr))
	if err != nil {
		t.ring.silent(op.place)
		return nil, err
	}
	t.ring.answered(op.place)
	if resp.Header.Get(binaryconn.HeaderOffer) == binaryconn.Protocol {
		t.offered.Store(true)
	}
	if resp.Close && t.ring.size() > 1 {
		// A node that is about to stop closes its connections.
		t.ring.failed(op.place)
	}
	return resp, nil
}

// addressed returns a copy of req for the node at addr, with the remaining time in
// [api.HeaderTimeout].
func (t *transport) addressed(req *http.Request, addr string) *http.Request {
	out, u := *req, *req.URL
	u.Scheme, u.Host = t.scheme, addr
	out.URL, out.Host, out.Header = &u, addr, req.Header.Clone()
	deadline, _ := req.Context().Deadline()
	out.Header.Set(api.HeaderAPIVersion, api.Version)
	out.Header.Set(binaryconn.HeaderOffer, binaryconn.Protocol)
	t.login.Authorize(out.Header)
	out.Header.Set(api.HeaderTimeout, strconv.FormatInt(max(1, time.Until(deadline).Milliseconds()), 10))
	return &out
}

// probe returns nil if the node answers, with any status. The write that follows
// reuses the connection.
func (t *transport) probe(ctx context.Context, addr string) error {
	deadline, _ := ctx.Deadline()
	bound := min(probeTimeout, time.Until(deadline)/4)
	probing, cancel := context.WithTimeout(untraced{ctx}, bound)
	defer cancel()
	var listens atomic.Bool
	probing = httptrace.WithClientTrace(probing, &httptrace.ClientTrace{
		TLSHandshakeStart: func() { listens.Store(true) },
		GotConn:           func(httptrace.GotConnInfo) { listens.Store(true) },
	})
	req, err := http.NewRequestWithContext(probing, http.MethodGet, t.scheme+"://"+addr+pathLive, http.NoBody)
	if err != nil {
		return err
	}
	resp, err := t.http.RoundTrip(req)
	switch {
	case err == nil:
		_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, maxErrorBytes))
		return resp.Body.Close()
	case ctx.Err() == nil && probing.Err() != nil:
		err := fmt.Errorf("no answer to %s %s within %v", req.Method, pathLive, bound.Round(time.Millisecond))
		if !listens.Load() {
			return because{err, &net.OpError{Op: "dial", Net: "tcp", Err: errNoTimeLeft}}
		}
		return err
	default:
		return err
	}
}

// untraced hides the values of a context, so that the hooks of the operation do not
// see the probe.
type untraced struct{ context.Context }

func (untraced) Value(any) any { return nil }
