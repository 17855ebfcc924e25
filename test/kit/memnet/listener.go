package memnet

import (
	"net"
	"sync"
)

// listener accepts connections on one port.
type listener struct {
	host    *Host
	address addr
	changed *sync.Cond
	// waiting contains the connections that were not accepted yet.
	waiting []*conn
	closed  bool
}

// connect is called with the lock held.
func (l *listener) connect(from *Host, local addr) *conn {
	near, far := newConnPair(from, local, l.host, l.address)
	l.waiting = append(l.waiting, far)
	l.changed.Broadcast()
	return near
}

func (l *listener) Accept() (net.Conn, error) {
	n := l.host.network
	n.mu.Lock()
	defer n.mu.Unlock()
	for !l.closed && (len(l.waiting) == 0 || n.paused[l.host.name]) {
		l.changed.Wait()
	}
	if l.closed {
		return nil, &net.OpError{Op: "accept", Net: l.address.Network(), Addr: l.address, Err: net.ErrClosed}
	}
	c := l.waiting[0]
	l.waiting = l.waiting[1:]
	return c, nil
}

// Close refuses further connections, and breaks those that were not accepted.
func (l *listener) Close() error {
	l.host.network.mu.Lock()
	defer l.host.network.mu.Unlock()
	l.shut()
	return nil
}

// shut is called with the lock held.
func (l *listener) shut() {
	if l.closed {
		return
	}
	l.closed = true
	delete(l.host.listeners, l.address.port)
	for _, c := range l.waiting {
		c.reset()
	}
	l.changed.Broadcast()
}

func (l *listener) Addr() net.Addr { return l.address }
