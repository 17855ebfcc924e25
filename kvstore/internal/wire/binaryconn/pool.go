package binaryconn

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

var errConnecting = errors.New("the connection is not open yet")

// Pool keeps one binary connection to each address. It connects in the background, so that no caller waits
// for a node that is down. Its methods may be called concurrently.
type Pool struct {
	// Dial connects to an address, with TLS if necessary. Header is sent in the handshake.
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error)
	Header http.Header
	// After a failure, an address is not tried for MinPause. That doubles up to MaxPause.
	MinPause, MaxPause time.Duration
	// Membership, if set, restricts the pool to one cluster, and makes it keep the [Routes] of that.
	Membership Membership

	routes atomic.Pointer[Routes]
	mu     sync.RWMutex
	links  map[string]*link
}

// Membership is a client's view of its cluster. Its methods must not block.
type Membership interface {
	// ClusterUUID names the cluster that the client uses now.
	ClusterUUID() string
	// LearnMembers receives the addresses of the nodes whenever the routes change.
	LearnMembers(cluster string, version uint64, addrs []string)
}

// link is the state of one address. At most one of conn and cancel is set.
type link struct {
	conn *Conn
	// cancel is set while the address is dialled, and dialled is closed after that.
	cancel  context.CancelFunc
	dialled chan struct{}
	// err is why there is no usable connection.
	err error
	// hangs is set from the silence of a connection until the next one opens.
	hangs bool
	// pause is the present backoff, and nextDial is when it ends.
	pause    time.Duration
	nextDial time.Time
}

func (p *Pool) usable(l *link) bool {
	return l != nil && l.conn != nil && l.conn.Usable() && p.accepts(l.conn.Cluster)
}

// accepts reports whether the pool may use the nodes of a cluster.
func (p *Pool) accepts(cluster string) bool {
	return p.Membership == nil || p.Membership.ClusterUUID() == cluster
}

// Get returns a usable connection. If there is none, it begins to open one, and returns why.
func (p *Pool) Get(addr string) (*Conn, error) {
	if c := p.usableConn(addr); c != nil {
		return c, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.links[addr]
	if p.usable(l) {
		return l.conn, nil
	}
	if l == nil {
		if p.links == nil {
			p.links = map[string]*link{}
		}
		l = &link{err: errConnecting}
		p.links[addr] = l
	}
	if l.cancel == nil && time.Now().After(l.nextDial) {
		p.reconnect(addr, l)
	}
	return nil, l.err
}

// ReplaceIf begins to replace the usable connection to an address if it is outdated. outdated
// receives the address and the ip:port to which that has led.
func (p *Pool) ReplaceIf(addr string, outdated func(addr, remote string) bool) {
	c := p.usableConn(addr)
	if c == nil || !outdated(addr, c.remote) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if l := p.links[addr]; l != nil && l.conn == c && time.Now().After(l.nextDial) {
		p.reconnect(addr, l)
	}
}

// usableConn returns the connection to an address, or nil unless it is usable.
func (p *Pool) usableConn(addr string) *Conn {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if l := p.links[addr]; p.usable(l) {
		return l.conn
	}
	return nil
}

// reconnect retires the connection of a link, and begins to open another. The caller holds the lock.
func (p *Pool) reconnect(addr string, l *link) {
	if l.conn != nil {
		l.hangs = l.conn.Silent()
		l.conn.retired.Store(true)
		l.conn = nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), handshakeTimeout)
	l.cancel = cancel
	l.dialled = make(chan struct{})
	go p.connect(ctx, addr, l)
}

// Hangs reports whether the node at an address has stopped answering on its connection.
func (p *Pool) Hangs(addr string) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	l := p.links[addr]
	return l != nil && (l.hangs || l.conn != nil && l.conn.Silent())
}

// connect opens a connection and serves it.
func (p *Pool) connect(ctx context.Context, addr string, l *link) {
	c, err := p.open(ctx, addr)
	p.mu.Lock()
	l.cancel()
	l.cancel = nil
	l.conn = c
	if err == nil {
		l.err = ErrNotSent
		l.pause = p.MinPause
		l.hangs = false
	} else {
		l.err = err
		l.pause = sleep.Backoff{Min: p.MinPause, Max: p.MaxPause}.Next(l.pause)
	}
	l.nextDial = time.Now().Add(l.pause)
	close(l.dialled)
	p.mu.Unlock()
	if c != nil {
		c.run()
	}
}

// open dials an address, and switches the connection to the binary protocol.
func (p *Pool) open(ctx context.Context, addr string) (*Conn, error) {
	conn, err := p.Dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	id, err := handshake(ctx, conn, addr, p.Header)
	if err == nil && !p.accepts(id.Cluster) {
		err = fmt.Errorf("%s belongs to another cluster, %s", addr, id.Cluster)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	c := newConn(conn, id, p)
	c.Addr = addr
	if remote := conn.RemoteAddr(); remote != nil {
		c.remote = remote.String()
	}
	return c, nil
}

// Routes returns the newest routes that a node of the client's cluster has sent, or nil.
func (p *Pool) Routes() *Routes {
	if r := p.routes.Load(); r != nil && p.accepts(r.Cluster) {
		return r
	}
	return nil
}

// routesVersion returns the version above which the routes of a node are wanted.
func (p *Pool) routesVersion(from *Conn) uint64 {
	if p.Membership == nil || !p.accepts(from.Cluster) {
		return math.MaxUint64
	}
	if r := p.Routes(); r != nil {
		return r.Version
	}
	return 0
}

// learn keeps the routes that a node has sent, if they are valid and wanted.
func (p *Pool) learn(from *Conn, r *Routes) {
	old := p.routes.Load()
	if !r.isValid() || r.Version <= p.routesVersion(from) {
		return
	}
	p.routes.CompareAndSwap(old, r)
	addrs := make([]string, len(r.Nodes))
	for i, n := range r.Nodes {
		addrs[i] = n.Addr
	}
	p.Membership.LearnMembers(r.Cluster, r.Version, addrs)
}

// isDown reports whether the cluster has given a node up.
func (p *Pool) isDown(node string) bool {
	r := p.Routes()
	return r != nil && !slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.ID == node && n.Alive })
}

// Close closes the connections. One with requests under way closes after their answers. The pool can be
// used again.
func (p *Pool) Close() {
	p.mu.Lock()
	links := p.links
	p.links = nil
	for _, l := range links {
		if l.cancel != nil {
			l.cancel()
		}
	}
	p.mu.Unlock()
	for _, l := range links {
		<-l.dialled
		if l.conn == nil {
			continue
		}
		closed := l.conn.retire()
		if closed {
			<-l.conn.closed
		}
	}
}
