package clusterkit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/http/httputil"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replay"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
)

const (
	// forwardTimeout is how long a request waits for a primary that accepts it.
	forwardTimeout = 5 * time.Second
	// forwardDialTimeout bounds the connection to the primary.
	forwardDialTimeout = time.Second
	// forwardHeaderTimeout is how long the primary may take to begin its answer.
	forwardHeaderTimeout = 30 * time.Second
	// maxIdleForwards bounds the idle connections to each node.
	maxIdleForwards = 64
	// maxForwarded bounds the body of a request that is forwarded.
	maxForwarded = 16 << 20
)

// forwardedHeader marks a request that another node has forwarded, and the refusal of a
// node that is not the primary.
const forwardedHeader = "Clusterkit-Forwarded"

// Forward sends the request to the same path on the primary of the partition, and the
// answer back. The handler there sees the request as if the client had sent it: a
// handler that begins with
//
//	if !ck.IsPrimary(partition) {
//		ck.Forward(w, r, partition)
//		return
//	}
//
// works on every node. If the primary changes meanwhile, the request goes to the next
// one, for up to five seconds; then the answer is 503, and nothing was executed. A
// request that may have been executed is never repeated: the answer is 502. That is also
// the answer if the primary does not begin its own within 30 seconds. Connections that
// change the protocol, such as WebSocket, work and end when this node stops.
//
// The body can have up to 16 MiB. A handler of [ClusterKit.HandleFunc] may have read up to
// 1 MiB of it, and the primary still gets all of it. A handler that has read more, or that
// belongs to the application's own router, puts the bytes back:
//
//	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
//
// Otherwise the answer is 500, and nothing is sent. A URL-encoded form needs no such step.
// If the application sets r.Body to a reader of its own type, Forward cannot always tell
// that a part of it was read.
func (ck *ClusterKit) Forward(w http.ResponseWriter, r *http.Request, partition *Partition) {
	if r.Header.Get(forwardedHeader) != "" {
		refuseForwarded(w)
		return
	}
	if ck.mapOf(partition) == nil {
		http.Error(w, "there is no such partition", http.StatusInternalServerError)
		return
	}
	body, status, err := bodyOf(w, r)
	if err != nil {
		http.Error(w, err.Error(), status)
		return
	}
	if r.Header.Get("Upgrade") != "" {
		// The server does not end a connection that has changed its protocol.
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(ck.ctx, cancel)()
		r = r.WithContext(ctx)
	}
	proxy := httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.Header["X-Forwarded-For"] = p.In.Header["X-Forwarded-For"]
			p.SetXForwarded()
			// What a proxy in front of this node has said stays true.
			for _, name := range []string{"Forwarded", "X-Forwarded-Host", "X-Forwarded-Proto"} {
				if said := p.In.Header[name]; said != nil {
					p.Out.Header[name] = said
				}
			}
			p.Out.Header.Del("Expect") // the body is here
			p.Out.Host, p.Out.URL.RawQuery = p.In.Host, p.In.URL.RawQuery
			p.Out.Header.Set(forwardedHeader, ck.opts.NodeID)
			p.Out.URL.Scheme = "http"
			p.Out.ContentLength, p.Out.TransferEncoding = int64(len(body)), nil
		},
		Transport: &forward{ck: ck, partition: partition.Index, body: body},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			status := http.StatusBadGateway
			if errors.Is(err, errNotForwarded) {
				status = http.StatusServiceUnavailable
			}
			http.Error(w, err.Error(), status)
		},
		ErrorLog: slog.NewLogLogger(ck.log.Handler(), slog.LevelDebug),
	}
	proxy.ServeHTTP(w, r)
}

// refuseForwarded tells the node that has forwarded a request to try another one.
func refuseForwarded(w http.ResponseWriter) {
	w.Header().Set(forwardedHeader, "refused")
	http.Error(w, "this node is not the primary", http.StatusMisdirectedRequest)
}

// bodyOf returns the whole body. After an error, it returns the status of the answer.
func bodyOf(w http.ResponseWriter, r *http.Request) (body []byte, status int, err error) {
	body, err = replay.Body(w, r, maxForwarded)
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		return nil, http.StatusRequestEntityTooLarge, fmt.Errorf("the body cannot be forwarded: %w", err)
	case errors.Is(err, replay.ErrConsumed):
		return nil, http.StatusInternalServerError, err
	case err != nil:
		return nil, http.StatusBadRequest, fmt.Errorf("the body ended early: %w", err)
	default:
		return body, 0, nil
	}
}

// errNotForwarded is certain: no node has executed the request.
var errNotForwarded = errors.New("no primary has taken the request, and nothing was executed")

// forward is the transport of one request. It sends the request to the current primary.
type forward struct {
	ck        *ClusterKit
	partition int
	body      []byte
}

// RoundTrip implements [http.RoundTripper].
func (f *forward) RoundTrip(r *http.Request) (*http.Response, error) {
	waiting, cancel := context.WithTimeout(r.Context(), forwardTimeout)
	defer cancel()
	reason := errors.New("it has none")
	for waiting.Err() == nil {
		changed := f.ck.ready.Wait()
		if to := f.ck.GetPrimary(&f.ck.Map().Partitions[f.partition]); to != nil {
			resp, err := f.attempt(r, to)
			if err == nil || !errors.Is(err, errNotForwarded) {
				return resp, err
			}
			reason = err
		}
		select {
		case <-changed:
		case <-time.After(wait.MaxRetry):
		case <-waiting.Done():
		}
	}
	return nil, fmt.Errorf("%w: %w", errNotForwarded, reason)
}

// attempt sends the request once. The error matches errNotForwarded if the node has
// certainly not executed it.
func (f *forward) attempt(r *http.Request, to *Node) (*http.Response, error) {
	var sent atomic.Bool
	ctx := httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{
		WroteHeaders: func() { sent.Store(true) },
	})
	out := r.Clone(ctx)
	out.URL.Host = to.IP
	// net/http repeats some requests by itself, but none that has a body without GetBody.
	out.Body = io.NopCloser(bytes.NewReader(f.body))
	if len(f.body) == 0 {
		out.TransferEncoding = []string{"identity"} // else it would be sent in chunks
	}
	resp, err := f.ck.forwards.RoundTrip(out)
	switch {
	case err == nil && resp.StatusCode == http.StatusMisdirectedRequest && resp.Header.Get(forwardedHeader) != "":
		_ = resp.Body.Close()
		return nil, fmt.Errorf("%w: %s is not the primary", errNotForwarded, to.ID)
	case err == nil:
		return resp, nil
	case !sent.Load():
		return nil, fmt.Errorf("%w: %s: %w", errNotForwarded, to.ID, err)
	default:
		return nil, fmt.Errorf("the primary %s has not answered, the request may have been executed: %w", to.ID, err)
	}
}

// newForwards returns the connections on which requests are forwarded.
func newForwards(ck *ClusterKit) *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, protocol, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, forwardDialTimeout)
			defer cancel()
			return ck.dialNode(ctx, protocol, addr, ck.opts.ExternalHTTP)
		},
		ResponseHeaderTimeout: forwardHeaderTimeout,
		MaxIdleConnsPerHost:   maxIdleForwards,
		IdleConnTimeout:       idleTimeout / 2, // before the other node closes them
		DisableCompression:    true,            // the client's answer is the primary's, byte by byte
	}
}
