package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/memnet"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

const loopbackHost = "127.0.0.1"

// loopback is the machine on which kvctl and the fake servers run. Its network is in memory, so a
// test that waits can run in a synctest bubble.
var loopback = memnet.New().Attach(loopbackHost)

// portsTaken keeps the tests from using a port twice.
var portsTaken atomic.Int32

// freeAddr returns an address of [loopback] at which nothing listens.
func freeAddr() string {
	const firstPort = 10000 // above the default endpoints
	return fmt.Sprintf("%s:%d", loopbackHost, firstPort+portsTaken.Add(1))
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := loopback.Listen("tcp", freeAddr())
	must(t, "listen", err)
	t.Cleanup(func() { l.Close() })
	return l
}

// newServer returns a server on [loopback] that is not started yet.
func newServer(t *testing.T, h http.Handler) *httptest.Server {
	t.Helper()
	server := &httptest.Server{Listener: listen(t), Config: &http.Server{Handler: h}}
	t.Cleanup(server.Close)
	return server
}

// serve returns the address of a node that is live and handles all other
// requests with h.
func serve(t *testing.T, h http.HandlerFunc) (addr string) {
	server := newServer(t, live(h))
	server.Start()
	return server.Listener.Addr().String()
}

// live answers /livez, and passes all other requests to h.
func live(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/livez" {
			h(w, r)
		}
	}
}

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// result is the result of one run of the program.
type result struct {
	code           int
	stdout, stderr string
}

// transcript collects output. Like a file, it is safe for concurrent use.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (tr *transcript) Write(p []byte) (int, error) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return tr.text.Write(p)
}

func (tr *transcript) String() string {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return tr.text.String()
}

func noEnv(string) string { return "" }

func kvctlRun(t *testing.T, stdin string, args ...string) result {
	t.Helper()
	return kvctlRunWith(t, noEnv, stdin, args...)
}

func kvctlRunWith(t *testing.T, getenv func(string) string, stdin string, args ...string) result {
	t.Helper()
	var stdout, stderr transcript
	code := run(t.Context(), args, getenv, loopback.DialContext, strings.NewReader(stdin), &stdout, &stderr)
	return result{code, stdout.String(), stderr.String()}
}

// operator runs kvctl against real nodes in a synctest bubble. Its commands also reach [loopback].
type operator struct {
	t       *testing.T
	cluster *kvtest.Cluster
	env     map[string]string
}

// operatorOf returns an operator whose endpoints are all nodes that exist now. env has more
// variables, as NAME=value.
func operatorOf(t *testing.T, c *kvtest.Cluster, env ...string) operator {
	var endpoints []string
	for _, id := range c.IDs() {
		endpoints = append(endpoints, kvtest.HTTPAddr(id))
	}
	o := operator{t, c, map[string]string{"KVCTL_ENDPOINTS": strings.Join(endpoints, ","), "HOME": t.TempDir()}}
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		o.env[name] = value
	}
	return o
}

func (o operator) getenv(name string) string { return o.env[name] }

func (o operator) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if strings.HasPrefix(address, loopbackHost+":") {
		return loopback.DialContext(ctx, network, address)
	}
	return o.cluster.Dial(ctx, network, address)
}

// try runs a command. The end of ctx is like a signal. It may be called concurrently.
func (o operator) try(ctx context.Context, stdin string, args ...string) result {
	var stdout, stderr transcript
	code := run(ctx, args, o.getenv, o.dial, strings.NewReader(stdin), &stdout, &stderr)
	return result{code, stdout.String(), stderr.String()}
}

// run runs a command that must succeed, and returns its stdout, followed by its stderr.
func (o operator) run(args ...string) string {
	o.t.Helper()
	got := o.try(o.t.Context(), "", args...)
	if got.code != exitOK {
		o.t.Fatalf("kvctl %s: %+v", strings.Join(args, " "), got)
	}
	return got.stdout + got.stderr
}

// refused runs a command that must fail, and say why.
func (o operator) refused(why string, args ...string) {
	o.t.Helper()
	if got := o.try(o.t.Context(), "", args...); got.code == exitOK || !strings.Contains(got.stderr, why) {
		o.t.Errorf("kvctl %s: %+v, want an error with %q", strings.Join(args, " "), got, why)
	}
}
