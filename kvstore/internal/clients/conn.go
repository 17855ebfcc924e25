package clients

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// killTimeout is how long [Kill] waits for the requests of the connections that it has closed.
const killTimeout = time.Second

// Identity is what a node knows about the sender of a request, besides its address.
type Identity struct{ API, User, Name string }

// Conn is an open connection. It belongs to a client once it has an [Identity], so those of other nodes never do.
// Its methods are safe for concurrent use.
type Conn struct {
	monitor *Monitor
	address string
	socket  net.Conn
	// killed is set by [Kill], and closed is closed by [Conn.Close].
	killed atomic.Bool
	closed chan struct{}

	mu sync.Mutex
	// identity is that of the last request. Behind a proxy, or after AUTH, it changes.
	identity Identity
	// usage is that of identity since [Monitor.TakeUsage].
	usage Usage
}

// Open records a new connection. The caller calls [Conn.Close] when it has ended.
func (m *Monitor) Open(socket net.Conn) *Conn {
	c := &Conn{monitor: m, address: socket.RemoteAddr().String(), socket: socket, closed: make(chan struct{})}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.conns[socket] = c
	return c
}

// Find returns the result of [Monitor.Open] for a socket that is still open, or nil.
func (m *Monitor) Find(socket net.Conn) *Conn {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.conns[socket]
}

// Close records the end of the connection. Its recent usage still counts for its host.
func (c *Conn) Close() {
	m := c.monitor
	m.mu.Lock()
	delete(m.conns, c.socket)
	m.mu.Unlock()
	m.settle(c.take())
	close(c.closed)
}

// Add counts usage for a sender.
func (c *Conn) Add(sender Identity, usage Usage) {
	sender.Name = shortName(sender.Name)
	c.mu.Lock()
	if sender == c.identity {
		c.usage.Add(usage)
		c.mu.Unlock()
		return
	}
	earlier, earlierUsage := c.sender(c.identity), c.usage
	c.identity = Identity{API: sender.API, User: sender.User, Name: strings.Clone(sender.Name)}
	c.usage = usage
	c.mu.Unlock()
	c.monitor.settle(earlier, earlierUsage)
}

// shortName returns as much of a client's name as a node keeps.
func shortName(name string) string { return name[:min(len(name), kvwire.MaxClientNameBytes)] }

// ShownName returns a name as reports have it. It is valid UTF-8, so that it survives JSON and still matches.
func ShownName(name string) string { return strings.ToValidUTF8(shortName(name), "?") }

func (c *Conn) sender(id Identity) api.Sender {
	return api.Sender{API: id.API, Address: c.address, User: id.User, Name: ShownName(id.Name)}
}

// take returns the connection's current sender and its usage, and resets that.
func (c *Conn) take() (api.Sender, Usage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	usage := c.usage
	c.usage = Usage{}
	return c.sender(c.identity), usage
}

func (m *Monitor) open() []*Conn {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.conns))
}

// Matching returns the connections of the clients that match a filter, except for one, which may be nil.
func (m *Monitor) Matching(filter api.ClientFilter, except *Conn) []*Conn {
	return slices.DeleteFunc(m.open(), func(c *Conn) bool { return c == except || !c.matches(filter) })
}

func (c *Conn) matches(filter api.ClientFilter) bool {
	c.mu.Lock()
	id := c.identity
	c.mu.Unlock()
	switch {
	case id.API == "" || c.Killed():
		return false
	case filter.Address != "" && filter.Address != c.address && filter.Address != hostOf(c.address):
		return false
	case filter.User != "" && filter.User != cmp.Or(id.User, "default"): // as in CLIENT LIST
		return false
	default:
		return filter.Name == "" || filter.Name == ShownName(id.Name)
	}
}

// hostOf returns an address without its port.
func hostOf(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return host
}

// Kill closes connections, and waits briefly until their requests have ended. So a client that was blocked in
// BLPOP does not take an element that is pushed afterwards.
func Kill(ctx context.Context, conns []*Conn) {
	for _, c := range conns {
		c.kill()
	}
	ctx, cancel := context.WithTimeout(ctx, killTimeout)
	defer cancel()
	for _, c := range conns {
		select {
		case <-c.closed:
		case <-ctx.Done():
			return
		}
	}
}

// kill closes the socket below TLS, which would wait to announce the end.
func (c *Conn) kill() {
	c.killed.Store(true)
	socket := c.socket
	if secure, ok := socket.(interface{ NetConn() net.Conn }); ok {
		socket = secure.NetConn()
	}
	socket.Close()
}

// Killed reports whether [Kill] has closed the connection. It should then start no further request.
func (c *Conn) Killed() bool { return c.killed.Load() }

type connKey struct{}

// With returns a context for the HTTP requests of the connection.
func (c *Conn) With(ctx context.Context) context.Context { return context.WithValue(ctx, connKey{}, c) }

// From returns the connection of an HTTP request with this context, or nil.
func From(ctx context.Context) *Conn {
	c, _ := ctx.Value(connKey{}).(*Conn)
	return c
}
