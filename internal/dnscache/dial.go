package dnscache

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// nextAddressDelay is how long a dial waits for one address before it also tries the next.
	nextAddressDelay = 250 * time.Millisecond
	// relookupDelay is the pause between failed lookups while a dial waits for a remembered address.
	relookupDelay = 100 * time.Millisecond
	// fallbackTimeout limits that wait, because the name may be gone for good.
	fallbackTimeout = 5 * time.Second
)

// DialContext is like [net.Dialer.DialContext], and returns the connection of the cache's network.
func (c *Cache) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, isName := splitName(address)
	if !isName {
		return c.network.DialContext(ctx, network, address)
	}
	l := c.begin(host)
	addrs, err := l.addresses(ctx)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	d := dial{cache: c, network: network, host: host, port: port}
	conn, newer, err := d.unlessMoved(ctx, l, addrs)
	if newer != nil {
		return d.anyOf(ctx, newer)
	}
	if errors.Is(err, context.Canceled) && ctx.Err() == nil { // after fallbackTimeout
		err = &net.OpError{Op: "dial", Net: network, Err: os.ErrDeadlineExceeded}
	}
	if err != nil && c.IsFailing(address) {
		return nil, fmt.Errorf("%w (DNS does not resolve %s, so this is its last known address)", err, host)
	}
	return conn, err
}

// Listen is like [net.Listen], which also prefers the first IPv4 address of a name.
func (c *Cache) Listen(network, address string) (net.Listener, error) {
	resolved, err := c.ListenAddr(address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	return c.network.Listen(network, resolved)
}

// ListenAddr returns the address on which [Cache.Listen] would listen.
func (c *Cache) ListenAddr(address string) (string, error) {
	host, port, isName := splitName(address)
	if !isName {
		return address, nil
	}
	addrs, err := c.LookupHost(context.Background(), host)
	if err != nil {
		return "", err
	}
	preferred := max(0, slices.IndexFunc(addrs, isIPv4))
	return net.JoinHostPort(addrs[preferred], port), nil
}

// dial is one call of [Cache.DialContext] with a host name.
type dial struct {
	cache               *Cache
	network, host, port string
}

// unlessMoved connects to one of addrs. If that fails or hangs, and DNS has other addresses by
// then, it returns those as newer.
func (d dial) unlessMoved(ctx context.Context, l *lookup, addrs []string) (conn net.Conn, newer []string, err error) {
	connecting, abort := context.WithCancel(ctx)
	defer abort()
	moved := make(chan []string, 1)
	go func() {
		current := d.awaitAnswer(connecting, l)
		if current != nil && isSubset(current, addrs) {
			current = nil
		} else {
			abort()
		}
		moved <- current
	}()

	conn, err = d.anyOf(connecting, addrs)
	if err != nil && ctx.Err() == nil && l.succeedsWithin(ctx, slowAnswer) && !isSubset(l.addrs, addrs) {
		newer = l.addrs
	}
	abort()
	if current := <-moved; err != nil && current != nil {
		newer = current
	}
	return conn, newer, err
}

// awaitAnswer returns the addresses of the first lookup that succeeds, beginning with l. It returns
// nil if the context ends, or if lookups have failed for fallbackTimeout.
func (d dial) awaitAnswer(ctx context.Context, l *lookup) []string {
	began := time.Now()
	for l.wait(ctx) != nil {
		if time.Since(began) >= fallbackTimeout || sleep.For(ctx, relookupDelay) != nil {
			return nil
		}
		l = d.cache.begin(d.host)
	}
	return l.addrs
}

// attempt is the result of connecting to one address.
type attempt struct {
	conn net.Conn
	err  error
}

// anyOf returns the first connection that one of addrs accepts, or else the first error. As in
// RFC 8305, the attempts overlap, so that a silent address does not use up the timeout.
func (d dial) anyOf(ctx context.Context, addrs []string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	attempts := make(chan attempt)
	var conn net.Conn
	var errs []error
	untried := withOtherFamilySecond(addrs)
	for running := 0; running > 0 || len(untried) > 0; {
		var tryNext <-chan time.Time
		if len(untried) > 0 {
			go d.try(ctx, untried[0], attempts)
			running++
			untried = untried[1:]
			tryNext = time.After(nextAddressDelay)
		}
		select {
		case <-tryNext:
		case a := <-attempts:
			running--
			switch {
			case a.err != nil:
				errs = append(errs, a.err)
			case conn != nil:
				_ = a.conn.Close()
			default:
				conn = a.conn
				untried = nil
				cancel()
			}
		}
	}
	if conn == nil {
		return nil, errs[0]
	}
	d.record(conn)
	return conn, nil
}

func (d dial) try(ctx context.Context, ip string, attempts chan<- attempt) {
	conn, err := d.cache.network.DialContext(ctx, d.network, net.JoinHostPort(ip, d.port))
	attempts <- attempt{conn: conn, err: err}
}

// record notes the ends of a new connection.
func (d dial) record(conn net.Conn) {
	d.cache.mu.Lock()
	defer d.cache.mu.Unlock()
	e := d.cache.use(d.host)
	e.local = ipOf(conn.LocalAddr().String())
	e.remote = ipOf(conn.RemoteAddr().String())
}

// withOtherFamilySecond reorders addresses so that a dial tries both IPv4 and IPv6 early.
func withOtherFamilySecond(addrs []string) []string {
	other := slices.IndexFunc(addrs, func(ip string) bool { return isIPv4(ip) != isIPv4(addrs[0]) })
	if other < 0 {
		return addrs
	}
	return slices.Concat(addrs[:1], addrs[other:other+1], addrs[1:other], addrs[other+1:])
}

func isIPv4(ip string) bool { return !strings.Contains(ip, ":") }

func isSubset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(ip string) bool { return !slices.Contains(all, ip) })
}
