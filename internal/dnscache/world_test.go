package dnscache_test

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/dnscache"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	peer = "peer.test:9001"

	ownIP = "192.0.2.100"
	oldIP = "192.0.2.1"
	newIP = "192.0.2.2"
)

// reply is how the resolver treats each query.
type reply struct {
	after time.Duration
	addrs []string
	err   error
}

func resolvesTo(addrs ...string) reply { return reply{addrs: addrs} }

// outages returns the ways in which DNS fails.
func outages() map[string]reply {
	return map[string]reply{
		"silence":  {after: 20 * time.Second, err: &net.DNSError{Err: "i/o timeout", IsTimeout: true}},
		"SERVFAIL": {err: &net.DNSError{Err: "server misbehaving", IsTemporary: true}},
		"NXDOMAIN": {err: &net.DNSError{Err: "no such host", IsNotFound: true}},
	}
}

// host is how an IP address treats a dial.
type host int

const (
	accepts host = iota
	refuses
	silent
)

// world is a network without sockets, and a cache in front of it.
type world struct {
	t     *testing.T
	cache *dnscache.Cache

	mu    sync.Mutex
	reply reply
	hosts map[string]host
	own   string
}

// inWorld runs a test on virtual time. The peer's name leads to oldIP, and was not dialed yet.
func inWorld(t *testing.T, test func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, reply: resolvesTo(oldIP), hosts: map[string]host{}, own: ownIP}
		w.cache = dnscache.New(w, slog.New(slog.DiscardHandler))
		defer func() { w.cache.Close() }()
		test(w)
	})
}

func (w *world) setDNS(r reply) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.reply = r
}

func (w *world) setHost(ip string, h host) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hosts[ip] = h
}

// advance lets virtual time pass.
func (w *world) advance(d time.Duration) { _ = sleep.For(w.t.Context(), d) }

// dial connects to the peer with the timeout of a node, and returns the IP address that it has reached.
func (w *world) dial() (ip string, err error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Second)
	defer cancel()
	conn, err := w.cache.DialContext(ctx, "tcp", peer)
	if err != nil {
		return "", err
	}
	ip, _, err = net.SplitHostPort(conn.RemoteAddr().String())
	return ip, err
}

// mustReach fails the test unless a dial reaches an IP address in time.
func (w *world) mustReach(want string, within time.Duration) {
	w.t.Helper()
	began := time.Now()
	got, err := w.dial()
	if took := time.Since(began); got != want || took > within {
		w.t.Fatalf("the dial reaches %q after %v, with error %v; want %s within %v", got, took, err, want, within)
	}
}

func (w *world) LookupHost(ctx context.Context, _ string) ([]string, error) {
	w.mu.Lock()
	r := w.reply
	w.mu.Unlock()
	if err := sleep.For(ctx, r.after); err != nil {
		return nil, err
	}
	return r.addrs, r.err
}

func (w *world) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	remote := netip.MustParseAddrPort(address)
	w.mu.Lock()
	h := w.hosts[remote.Addr().String()]
	w.mu.Unlock()
	if h == refuses {
		return nil, syscall.ECONNREFUSED
	}
	if h == silent {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return conn{remote: remote}, nil
}

func (w *world) Listen(_, address string) (net.Listener, error) {
	if netip.MustParseAddrPort(address).Addr().String() != w.own {
		return nil, syscall.EADDRNOTAVAIL
	}
	return listener{}, nil
}

type conn struct {
	net.Conn
	remote netip.AddrPort
}

func (conn) Close() error           { return nil }
func (conn) LocalAddr() net.Addr    { return &net.TCPAddr{IP: net.ParseIP(ownIP)} }
func (c conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

type listener struct{ net.Listener }

func (listener) Close() error { return nil }
