package testworld

import (
	"context"
	"crypto/tls"
	"io"
	"iter"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// Client returns a Go client. Its endpoint is this node, unless the config names others.
func (w *World) Client(config client.Config) *client.Client {
	if config.Endpoints == nil {
		config.Endpoints = []string{w.HTTPAddr}
	}
	if config.Dial == nil {
		config.Dial = w.Dial
	}
	return w.Cluster.ClientWith(config)
}

// Redis returns a go-redis client that repeats no command.
func (w *World) Redis(protocol int) *redis.Client {
	return w.Cluster.RedisWith(redis.Options{Addr: w.RedisAddr, Dialer: w.Dial, Protocol: protocol, MaxRetries: -1, ReadTimeout: time.Minute})
}

// RawRedis connects to the Redis port of the node.
func (w *World) RawRedis() *rawredis.Conn {
	return rawredis.NewConn(w.T, Connect(w.T, w.Dial, w.RedisAddr))
}

// Connect opens a connection that is closed at the end of the test.
func Connect(t *testing.T, dial dialer, addr string) net.Conn {
	conn, err := dial(t.Context(), "tcp", addr)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

// DialTLS connects to a port of the node, and accepts any certificate.
func (w *World) DialTLS(addr string) *tls.Conn {
	conn := tls.Client(Connect(w.T, w.Dial, addr), &tls.Config{InsecureSkipVerify: true})
	must(w.T, conn.Handshake())
	return conn
}

// Proxy returns a reverse proxy for the HTTP port of the node.
func (w *World) Proxy() *httputil.ReverseProxy {
	transport := &http.Transport{DialContext: w.Dial}
	w.T.Cleanup(transport.CloseIdleConnections)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: w.HTTPAddr})
	proxy.Transport = transport
	return proxy
}

// ClientBehind returns a Go client whose endpoint is a server with this handler.
func (w *World) ClientBehind(handler http.Handler) *client.Client {
	const addr = "proxy:80"
	host := memnet.ForTest(w.T).Attach("proxy")
	listener, err := host.Listen("tcp", addr)
	must(w.T, err)
	server := &http.Server{Handler: handler}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // it ends with the host
	w.T.Cleanup(func() {
		host.Kill()
		serving.Wait()
	})
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == addr {
			return host.DialContext(ctx, network, address)
		}
		return w.Dial(ctx, network, address)
	}
	return w.Client(client.Config{Endpoints: []string{addr}, Dial: dial})
}

// Send returns the status and the body of a response, or 0 and the error. header has names
// and values in turn.
func (w *World) Send(login identity.Login, request string, body io.Reader, header ...string) (int, string) {
	transport := &http.Transport{DialContext: w.Dial, ExpectContinueTimeout: time.Minute}
	defer transport.CloseIdleConnections()
	scheme, err := login.Prepare(transport)
	if err != nil {
		return 0, err.Error()
	}
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(w.T.Context(), method, scheme+"://"+w.HTTPAddr+path, body)
	if err != nil {
		return 0, err.Error()
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Add(header[i], header[i+1])
	}
	login.Authorize(req.Header)
	resp, err := (&http.Client{Transport: transport, Timeout: 30 * time.Second}).Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	if resp.Header.Get("Content-Type") == "text/event-stream" {
		return resp.StatusCode, ""
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(text)
}

// Watch begins a watch of all keys. The function returns its next changes, or its error.
func (w *World) Watch(addr string, login identity.Login) func() ([]client.Change, error) {
	t := w.T
	t.Helper()
	c := w.Client(client.Config{Endpoints: []string{addr}, Token: login.Token, JoinToken: login.JoinToken})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	next, stop := iter.Pull2(c.Watch(ctx, "", ""))
	t.Cleanup(func() {
		cancel()
		stop()
	})
	_, err, _ := next()
	must(t, err)
	return func() ([]client.Change, error) {
		for {
			if e, err, ok := next(); !ok || err != nil || len(e.Changes) > 0 {
				return e.Changes, err
			}
		}
	}
}
