package transport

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
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/internal/wait"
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
const forwardedHeader = protocol.ForwardedHeader

// IsForwarded reports whether another node has forwarded the request of a client.
func IsForwarded(r *http.Request) bool { return r.Header.Get(forwardedHeader) != "" }

// Forwarder sends the requests of clients to primaries.
type Forwarder struct {
	*local.Node
	connections *http.Transport
	buffers     bufferPool
}

// bufferPool is an [httputil.BufferPool]. Without one, each response would allocate a buffer for its body.
type bufferPool struct{ pool sync.Pool }

type copyBuffer = [32 << 10]byte

func (p *bufferPool) Get() []byte {
	if buffer, ok := p.pool.Get().(*copyBuffer); ok {
		return buffer[:]
	}
	return new(copyBuffer)[:]
}

func (p *bufferPool) Put(buffer []byte) { p.pool.Put((*copyBuffer)(buffer)) }

// NewForwarder returns the forwarder of a node.
func NewForwarder(d *Dialer) *Forwarder { return &Forwarder{Node: d.Node, connections: newForwards(d)} }

// Close closes the idle connections.
func (fw *Forwarder) Close() { fw.connections.CloseIdleConnections() }

// Forward is clusterkit.ClusterKit.Forward.
func (fw *Forwarder) Forward(w http.ResponseWriter, r *http.Request, partition *topology.Partition) {
	if IsForwarded(r) {
		RefuseForwarded(w)
		return
	}
	if m := fw.Map(); m == nil || partition == nil || partition.Index < 0 || partition.Index >= len(m.Partitions) {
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
		defer context.AfterFunc(fw.Life.Running(), cancel)()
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
			if compresses(w.Header()) {
				p.Out.Header.Del("Accept-Encoding")
			}
			p.Out.Host, p.Out.URL = p.In.Host, clientURL(p.In)
			p.Out.Header.Set(forwardedHeader, fw.ID)
			p.Out.URL.Scheme = "http"
			p.Out.ContentLength, p.Out.TransferEncoding = int64(len(body)), nil
		},
		Transport: &forward{fw: fw, partition: partition.Index, body: body},
		ModifyResponse: func(resp *http.Response) error {
			preferPrimary(w.Header(), resp.Header)
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			status := http.StatusBadGateway
			if errors.Is(err, errNotForwarded) {
				status = http.StatusServiceUnavailable
			}
			http.Error(w, err.Error(), status)
		},
		BufferPool: &fw.buffers,
		ErrorLog:   slog.NewLogLogger(fw.Log.Handler(), slog.LevelDebug),
	}
	proxy.ServeHTTP(w, r)
}

// RefuseForwarded tells the node that has forwarded a request to try another one.
func RefuseForwarded(w http.ResponseWriter) {
	w.Header().Set(forwardedHeader, "refused")
	http.Error(w, "this node is not the primary", http.StatusMisdirectedRequest)
}

// bodyOf returns the whole body. After an error, it returns the status of the answer.
func bodyOf(w http.ResponseWriter, r *http.Request) (body []byte, status int, err error) {
	body, err = ReplayBody(w, r, maxForwarded)
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		return nil, http.StatusRequestEntityTooLarge, fmt.Errorf("the body cannot be forwarded: %w", err)
	case errors.Is(err, ErrBodyConsumed):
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
	fw        *Forwarder
	partition int
	body      []byte
}

// RoundTrip implements [http.RoundTripper].
func (f *forward) RoundTrip(r *http.Request) (*http.Response, error) {
	waiting, cancel := context.WithTimeout(r.Context(), forwardTimeout)
	defer cancel()
	reason := errors.New("it has none")
	for waiting.Err() == nil {
		changed := f.fw.Life.Changed()
		m := f.fw.Map()
		if to := m.Node(m.Partitions[f.partition].Primary); to != nil {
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
func (f *forward) attempt(r *http.Request, to *topology.Node) (*http.Response, error) {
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
	resp, err := f.fw.connections.RoundTrip(out)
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
func newForwards(d *Dialer) *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, forwardDialTimeout)
			defer cancel()
			return d.DialNode(ctx, network, addr, d.ExternalHTTP)
		},
		ResponseHeaderTimeout: forwardHeaderTimeout,
		MaxIdleConnsPerHost:   maxIdleForwards,
		IdleConnTimeout:       idleTimeout / 2, // before the other node closes them
		DisableCompression:    true,            // the client's answer is the primary's, byte by byte
	}
}
