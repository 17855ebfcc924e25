package stream

import (
	"context"
	"errors"
	"math"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

var errConnecting = errors.New("the connection is not open yet")

// Pool keeps one stream to each address. It connects in the background, so that no caller waits
// for a node that is down. Its methods may be called concurrently.
type Pool struct {
	// Dial connects to an address, with TLS if necessary. Header is sent in the handshake.
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error)
	Header http.Header
	// After a failure, an address is not tried for MinPause. That doubles up to MaxPause.
	MinPause, MaxPause time.Duration
	// Seeds, if there are any, make the pool keep the [Routes] of the cluster at these addresses.
	Seeds []string

	routes atomic.Pointer[Routes]
	mu     sync.RWMutex
	peers  map[string]*peer
}

// peer is the state of one address. cancel is set while it is dialled, and dialled is closed after
// that.
type peer struct {
	conn    *Conn
	cancel  context.CancelFunc
	dialled chan struct{}
	err     error
	// hangs is set from the silence of a stream until the next one opens.
	hangs bool
	pause time.Duration
	next  time.Time
}

// Get returns a usable stream. If there is none, it begins to open one, and returns why.
func (p *Pool) Get(addr string) (*Conn, error) {
	p.mu.RLock()
	if at := p.peers[addr]; at != nil && at.conn != nil && at.conn.Usable() {
		defer p.mu.RUnlock()
		return at.conn, nil
	}
	p.mu.RUnlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	at := p.peers[addr]
	if at == nil {
		if p.peers == nil {
			p.peers = map[string]*peer{}
		}
		at = &peer{err: errConnecting}
		p.peers[addr] = at
	}
	if at.conn != nil && at.conn.Usable() {
		return at.conn, nil
	}
	if at.cancel == nil && time.Now().After(at.next) {
		if at.conn != nil {
			at.hangs = at.conn.Silent()
			at.conn.retired.Store(true)
		}
		ctx, cancel := context.WithTimeout(context.Background(), handshakeTimeout)
		at.conn, at.cancel, at.dialled = nil, cancel, make(chan struct{})
		go p.connect(ctx, addr, at)
	}
	return nil, at.err
}

// Hangs reports whether the node at an address has stopped answering on its stream.
func (p *Pool) Hangs(addr string) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	at := p.peers[addr]
	return at != nil && (at.hangs || at.conn != nil && at.conn.Silent())
}

// connect opens a stream and serves it.
func (p *Pool) connect(ctx context.Context, addr string, at *peer) {
	var c *Conn
	conn, err := p.Dial(ctx, "tcp", addr)
	if err == nil {
		var id Identity
		if id, err = upgrade(ctx, conn, addr, p.Header); err == nil {
			c = newConn(conn, id, p)
			c.Addr, c.seed = addr, slices.Contains(p.Seeds, addr)
		} else {
			conn.Close()
		}
	}
	p.mu.Lock()
	if at.cancel(); err == nil {
		at.err, at.pause, at.hangs = ErrNotSent, p.MinPause, false
	} else {
		at.err, at.pause = err, min(max(2*at.pause, p.MinPause), p.MaxPause)
	}
	at.conn, at.cancel, at.next = c, nil, time.Now().Add(at.pause)
	close(at.dialled)
	p.mu.Unlock()
	if c != nil {
		c.run()
	}
}

// Routes returns the newest routes that a node has sent, or nil.
func (p *Pool) Routes() *Routes { return p.routes.Load() }

// routesVersion returns the version above which the routes of a node are wanted.
func (p *Pool) routesVersion(from *Conn) uint64 {
	switch r := p.Routes(); {
	case r != nil && r.Cluster == from.Cluster:
		return r.Version
	case from.seed:
		return 0
	default:
		return math.MaxUint64
	}
}

func (p *Pool) learn(from *Conn, r *Routes) {
	if old := p.Routes(); r.Version > p.routesVersion(from) && len(r.Primaries) > 0 && slices.Max(r.Primaries) < len(r.Nodes) {
		p.routes.CompareAndSwap(old, r)
	}
}

// isDown reports whether the cluster has given a node up.
func (p *Pool) isDown(node string) bool {
	r := p.Routes()
	return r != nil && !slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.ID == node && n.Alive })
}

// Close closes the streams. One with requests under way closes after their answers. The pool can be
// used again.
func (p *Pool) Close() {
	p.mu.Lock()
	peers := p.peers
	p.peers = nil
	for _, at := range peers {
		if at.cancel != nil {
			at.cancel()
		}
	}
	p.mu.Unlock()
	for _, at := range peers {
		if <-at.dialled; at.conn != nil && at.conn.retire() {
			<-at.conn.closed
		}
	}
}
