package engine

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/peer"
)

// NotExecuted is [peer.NotExecuted].
type NotExecuted = peer.NotExecuted

// Client sends requests to other nodes.
type Client struct{ http *http.Client }

// NewClient returns a client that connects to other nodes as this node does.
func (n *Node) NewClient() *Client {
	t := &http.Transport{DialContext: n.client.Dial, DisableCompression: true}
	// Each port reserves this many connections for other nodes.
	t.MaxConnsPerHost = connlimit.PerPort() / 8
	t.MaxIdleConnsPerHost, t.IdleConnTimeout = t.MaxConnsPerHost, time.Minute
	return &Client{&http.Client{
		Transport:     t,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Stream sends a request whose answer may be large. The caller closes the body.
func (c *Client) Stream(req *http.Request) (*http.Response, error) { return c.http.Do(req) }

// Do sends a request, once, and reads at most maxBytes of the answer. The error is
// [NotExecuted] if the request changes nothing (GET) or has not been sent. Otherwise
// it wraps [ErrOutcomeUnknown].
func (c *Client) Do(req *http.Request, maxBytes int64) (resp *http.Response, body []byte, err error) {
	// net/http does not replay a POST without an idempotency key, except when
	// nothing of it was written.
	var sent atomic.Bool
	ctx := httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{
		GetConn:      func(string) { sent.Store(false) },
		WroteHeaders: func() { sent.Store(true) },
	})
	if resp, err = c.http.Do(req.WithContext(ctx)); err == nil {
		body, err = io.ReadAll(io.LimitReader(resp.Body, maxBytes))
		err = errors.Join(err, resp.Body.Close())
	}
	switch {
	case err == nil:
		return resp, body, nil
	case req.Method == http.MethodGet || !sent.Load():
		return nil, nil, &peer.NotExecuted{Cause: err}
	default:
		return nil, nil, errors.Join(ErrOutcomeUnknown, err)
	}
}
