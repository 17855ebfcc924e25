// Package dnscache keeps connections to host names possible while DNS is slow or fails.
//
// A [Cache] never saves a lookup. Each dial asks DNS, so a name that moves is followed at once. The
// cache remembers the last answer, and a dial falls back to it if DNS fails or does not answer
// promptly. A lookup outlives the dial that has started it. So the resolver has the time to try
// its next name server, and a later dial gets the result.
//
// Another process may have taken over a remembered address. The caller must therefore verify its
// peer, or call [Cache.Confirm].
package dnscache

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"
)

// unusedLifetime is how long a name that is not used stays in the cache, at least.
const unusedLifetime = time.Hour

// Network has the methods of [net.ListenConfig], [net.Dialer] and [net.Resolver] that a cache needs.
type Network interface {
	Listen(network, address string) (net.Listener, error)
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
	LookupHost(ctx context.Context, host string) ([]string, error)
}

// Cache is a [Network] that remembers the addresses of host names. It is safe for concurrent use.
//
// A nil cache stands for a network that resolves names itself. It cannot listen, dial or look up,
// and its other methods do nothing and report no problem.
type Cache struct {
	network Network
	log     *slog.Logger

	mu    sync.Mutex
	names map[string]*entry
}

// entry is what the cache knows about one host name.
type entry struct {
	// addrs is the last answer, or nil. A lookup that fails does not change it.
	addrs []string
	// local and remote are the IP addresses of the last connection, or "".
	local, remote string
	usedAt        time.Time

	// pending is the lookup in progress, or nil. last is the latest one that has ended, or nil.
	pending, last *lookup
	// badSince is the start of the first in the current series of failed or slow lookups, or zero.
	badSince time.Time
	// warned is set once that series has been logged.
	warned bool
}

// New returns an empty cache. log receives a warning when the lookups of a name keep failing.
func New(network Network, log *slog.Logger) *Cache {
	return &Cache{network: network, log: log, names: map[string]*entry{}}
}

// Close cancels the lookups in progress. The cache remains usable.
func (c *Cache) Close() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.names {
		if e.pending != nil {
			e.pending.cancel()
		}
	}
}

// LastConnected replaces the name in host:port with the IP address that has last accepted a
// connection. If there is none, it returns the address unchanged.
func (c *Cache) LastConnected(address string) string {
	host, port, _ := splitName(address)
	if remote := c.peek(host).remote; remote != "" {
		return net.JoinHostPort(remote, port)
	}
	return address
}

// peek returns a copy of the entry of a name, which is zero if there is none.
func (c *Cache) peek(host string) entry {
	if c == nil {
		return entry{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.names[host]; e != nil {
		return *e
	}
	return entry{}
}

// use returns the entry of a name, and creates it if necessary. The caller holds the lock.
func (c *Cache) use(host string) *entry {
	e := c.names[host]
	if e == nil {
		maps.DeleteFunc(c.names, func(_ string, e *entry) bool { return time.Since(e.usedAt) > unusedLifetime })
		e = new(entry)
		c.names[host] = e
	}
	e.usedAt = time.Now()
	return e
}

// splitName splits host:port. isName is false if the address is malformed or needs no lookup.
func splitName(address string) (host, port string, isName bool) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return "", "", false
	}
	_, err = netip.ParseAddr(host)
	return host, port, err != nil
}

// ipOf returns the host of ip:port, or "" if it is malformed.
func ipOf(address string) string {
	ip, _, _ := net.SplitHostPort(address)
	return ip
}
