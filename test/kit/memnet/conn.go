package memnet

import (
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	// window is how much data one direction of a connection can hold before the sender has
	// to wait.
	window = 64 << 10
	// longWindow is the window on a way with a delay or a rate, where TCP would let it grow.
	longWindow = 4 << 20
	// packetSize is how much data arrive at once on a way with a rate.
	packetSize = 8 << 10
)

var (
	errReset = os.NewSyscallError("read", syscall.ECONNRESET)
	errPipe  = os.NewSyscallError("write", syscall.EPIPE)
)

// conn is one end of a connection. Its fields are guarded by the network's lock.
type conn struct {
	host          *Host
	local, remote addr
	peer          *conn
	// out is the way from here to the peer, and server the host that has accepted the connection.
	out    way
	server string
	// incoming has the data from the peer that were not read yet.
	incoming queue
	// closed is true after Close. broken is true if this end was reset, for example
	// because its process died. The peer notices only when the way to it is open.
	closed, broken bool
	reads, writes  deadline
	// droppedAt is when this end sent the first data that a fault is still dropping, or zero.
	droppedAt time.Time
	// busyUntil is when the last packet arrives that this end has sent on a way with a rate.
	busyUntil time.Time
	// nextArrival wakes a reader that waits for delayed data. peerEnd also wakes a writer, when
	// the end of the peer arrives.
	nextArrival, peerEnd deadline
	changed              *sync.Cond
}

// newConnPair is called with the lock held.
func newConnPair(from *Host, local addr, to *Host, remote addr) (near, far *conn) {
	near = newConn(from, local, remote, to.name)
	far = newConn(to, remote, local, to.name)
	near.peer = far
	far.peer = near
	return near, far
}

func newConn(h *Host, local, remote addr, server string) *conn {
	c := &conn{
		host:    h,
		local:   local,
		remote:  remote,
		out:     way{local.host, remote.host},
		server:  server,
		changed: sync.NewCond(&h.network.mu),
	}
	h.conns[c] = struct{}{}
	return c
}

// hears reports whether data from the peer can get here.
func (c *conn) hears() bool { return !c.host.network.held(c.out.back(), c.server) }

func (c *conn) Read(b []byte) (int, error) {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	for {
		hears := c.hears()
		switch {
		case c.broken:
			return 0, c.failed("read", errReset)
		case c.closed:
			return 0, c.failed("read", net.ErrClosed)
		case c.reads.passed():
			return 0, c.failed("read", os.ErrDeadlineExceeded)
		case len(b) == 0:
			return 0, nil
		case hears && c.peer.broken && c.incoming.endArrived():
			return 0, c.failed("read", errReset)
		case hears && c.incoming.available() > 0:
			c.peer.changed.Broadcast()
			return c.incoming.read(b), nil
		case hears && c.incoming.endArrived():
			return 0, io.EOF
		case hears:
			c.nextArrival.set(c.incoming.next(), c.wake)
			// A real clock may have reached the arrival since the checks above.
			if c.nextArrival.passed() || c.incoming.available() > 0 {
				continue
			}
		}
		c.changed.Wait()
	}
}

func (c *conn) Write(b []byte) (int, error) {
	n := c.host.network
	n.mu.Lock()
	defer n.mu.Unlock()
	written := 0
	for {
		switch {
		case c.broken:
			return written, c.failed("write", errReset)
		case c.closed:
			return written, c.failed("write", net.ErrClosed)
		case c.writes.passed():
			return written, c.failed("write", os.ErrDeadlineExceeded)
		case c.incoming.endArrived() && c.hears():
			return written, c.failed("write", errPipe)
		}
		fits := min(len(b)-written, c.room())
		if fits > 0 {
			c.noteDrop()
			c.send(b[written : written+fits])
			c.peer.changed.Broadcast()
			written += fits
		}
		if written == len(b) {
			return written, nil
		}
		c.changed.Wait()
	}
}

// send puts data on the way to the peer, with the lock held.
func (c *conn) send(b []byte) {
	n := c.host.network
	rate := n.links[c.out].rate
	if rate == 0 {
		c.peer.incoming.write(b, n.arrival(c.out))
		return
	}
	c.busyUntil = slices.MaxFunc([]time.Time{c.busyUntil, time.Now(), n.arrival(c.out)}, time.Time.Compare)
	for data := range slices.Chunk(b, packetSize) {
		c.busyUntil = c.busyUntil.Add(time.Duration(len(data)) * time.Second / time.Duration(rate))
		c.peer.incoming.write(data, c.busyUntil)
	}
}

// room returns how much more this end may send before the peer reads.
func (c *conn) room() int {
	if l := c.host.network.links[c.out]; l.delay > 0 || l.rate > 0 {
		return longWindow - c.peer.incoming.size()
	}
	return window - c.peer.incoming.size()
}

func (c *conn) failed(op string, err error) error {
	return &net.OpError{Op: op, Net: c.local.Network(), Source: c.local, Addr: c.remote, Err: err}
}

func (c *conn) Close() error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	if c.closed {
		return c.failed("close", net.ErrClosed)
	}
	c.closed = true
	c.end()
	return nil
}

// reset breaks the connection, with the lock held.
func (c *conn) reset() {
	c.broken = true
	c.end()
}

// end is called with the lock held.
func (c *conn) end() {
	delete(c.host.conns, c)
	arrival := c.host.network.arrival(c.out)
	c.peer.incoming.end(arrival)
	if !isDue(arrival) && !c.peer.closed && !c.peer.broken {
		c.peer.peerEnd.set(arrival, c.peer.wake)
	}
	c.peerEnd.stop()
	c.nextArrival.stop()
	c.reads.stop()
	c.writes.stop()
	c.changed.Broadcast()
	c.peer.changed.Broadcast()
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) SetDeadline(t time.Time) error {
	return c.setDeadlines(t, &c.reads, &c.writes)
}

func (c *conn) SetReadDeadline(t time.Time) error  { return c.setDeadlines(t, &c.reads) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.setDeadlines(t, &c.writes) }

func (c *conn) setDeadlines(t time.Time, deadlines ...*deadline) error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	if c.closed || c.broken {
		return c.failed("set", net.ErrClosed)
	}
	for _, d := range deadlines {
		d.set(t, c.wake)
	}
	c.changed.Broadcast()
	return nil
}

func (c *conn) wake() {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	c.changed.Broadcast()
}
