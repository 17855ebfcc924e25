package client

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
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
//
// Writes depend on the details of the connections: their hooks prove that a request was not sent,
// and they send it only once. This is why [Config] has no field for an http.Client.
type transport struct {
	view  *clusterview.View
	slots [requestClasses]slotPool
	// unlimited has the connections of watches and of requests that wait for a lock.
	unlimited *clusterview.Transport
	// offered is set when a response says that the node accepts binary connections.
	offered atomic.Bool
	// openBinary begins to open a binary connection, unless there is one.
	openBinary func(addr string)
}

func newTransport(view *clusterview.View) *transport {
	t := &transport{view: view, unlimited: view.NewTransport()}
	for class := range t.slots {
		t.slots[class].view = view
	}
	return t
}

// closeIdleConnections closes the connections that no request uses. It is not exported, because the
// retrier would then call it after each failed operation.
func (t *transport) closeIdleConnections() {
	t.unlimited.CloseIdleConnections()
	for class := range t.slots {
		t.slots[class].closeIdleConnections()
	}
}

// RoundTrip implements [http.RoundTripper] for the requests of operations. It sends
// each request to the current endpoint, whatever host its URL has.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	op := operationOf(ctx)
	op.sent.Store(false)
	conns := t.unlimited
	if op.slot != nil {
		conns = op.slot.conns
	}
	if err := t.prepare(ctx, op, conns); err != nil {
		if req.Body != nil {
			_ = req.Body.Close()
		}
		return nil, err
	}
	resp, err := conns.Send(op.cluster, addressed(req, op.addr))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode < http.StatusInternalServerError {
		op.cluster.Bind(ctx)
	}
	if resp.Header.Get(binaryconn.HeaderOffer) == binaryconn.Protocol && op.cluster.UUID != "" {
		t.offered.Store(true)
		if op.large {
			t.openBinary(op.addr) // the next MGet of this size then needs no JSON
		}
	}
	if resp.Close {
		// A node that is about to stop closes its connections.
		t.view.Ring.Skip(op.addr)
	}
	return resp, nil
}

// prepare chooses the address and the cluster of the next attempt.
func (t *transport) prepare(ctx context.Context, op *operation, conns *clusterview.Transport) error {
	t.view.Start()
	op.addr = cmp.Or(op.near, t.view.Ring.Pick())
	op.near = "" // a further attempt goes to the endpoints
	if op.probe && !t.view.Ring.IsResponsive(op.addr) {
		if err := t.probe(ctx, conns, op.addr); err != nil {
			return err
		}
	}
	cluster, err := t.view.Resolve(ctx, op.addr)
	if err != nil {
		return err
	}
	return op.enter(cluster)
}

// addressed returns a copy of req for the node at addr, with the remaining time in
// [kvwire.HeaderTimeout].
func addressed(req *http.Request, addr string) *http.Request {
	out, u := *req, *req.URL
	u.Host = addr
	out.URL, out.Host, out.Header = &u, addr, req.Header.Clone()
	deadline, _ := req.Context().Deadline()
	out.Header.Set(binaryconn.HeaderOffer, binaryconn.Protocol)
	out.Header.Set(kvwire.HeaderTimeout, strconv.FormatInt(max(1, time.Until(deadline).Milliseconds()), 10))
	return &out
}

// probe returns nil if the node answers, with any status. The write that follows
// reuses the connection.
func (t *transport) probe(ctx context.Context, conns *clusterview.Transport, addr string) error {
	deadline, _ := ctx.Deadline()
	bound := min(probeTimeout, time.Until(deadline)/4)
	probing, cancel := context.WithTimeout(clusterview.Untraced(ctx), bound)
	defer cancel()
	var listens atomic.Bool
	probing = httptrace.WithClientTrace(probing, &httptrace.ClientTrace{
		TLSHandshakeStart: func() { listens.Store(true) },
		GotConn:           func(httptrace.GotConnInfo) { listens.Store(true) },
	})
	req, err := http.NewRequestWithContext(probing, http.MethodGet, "http://"+addr+pathLive, http.NoBody)
	if err != nil {
		return err
	}
	resp, err := conns.Send(t.view.Current(), req)
	switch {
	case err == nil:
		_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, maxErrorBytes))
		return resp.Body.Close()
	case ctx.Err() == nil && probing.Err() != nil:
		if err := t.view.Unresolved(addr); err != nil {
			return err
		}
		err := fmt.Errorf("no answer to %s %s within %v", req.Method, pathLive, bound.Round(time.Millisecond))
		if !listens.Load() {
			return because{err, &net.OpError{Op: "dial", Net: "tcp", Err: errNoTimeLeft}}
		}
		return err
	default:
		return err
	}
}
