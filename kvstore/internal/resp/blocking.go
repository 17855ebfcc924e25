package resp

import (
	"net"
	"sync/atomic"
	"time"
)

// serveBlocking serves the client from its own goroutine, which may block. It is used
// for connections that no loop can serve.
func (c *client) serveBlocking() {
	c.mayBlock = true
	for c.serve() == input {
		c.counted.SetIdle(time.Now())
		if c.in.fill() != nil {
			return
		}
		c.counted.SetBusy()
	}
}

// timedConn is a connection with timeouts for each read and write.
type timedConn struct {
	net.Conn
	idleTimeout, writeTimeout time.Duration
	// The times at which the deadlines were last set. Setting a deadline is
	// expensive, so one is used for many reads or writes.
	readDeadline, writeDeadline time.Time
	stopping                    atomic.Bool
	share                       share
}

func (c *timedConn) Read(b []byte) (int, error) {
	now := time.Now()
	c.share.beginWait(now)
	defer c.share.endWait()
	if now.Sub(c.readDeadline) > c.idleTimeout/8 {
		c.readDeadline = now
		if err := c.SetReadDeadline(now.Add(c.idleTimeout)); err != nil {
			return 0, err
		}
	}
	if c.stopping.Load() {
		return 0, net.ErrClosed
	}
	return c.Conn.Read(b)
}

func (c *timedConn) Write(b []byte) (int, error) {
	now := time.Now()
	c.share.beginWait(now)
	defer c.share.endWait()
	if now.Sub(c.writeDeadline) > c.writeTimeout/8 {
		c.writeDeadline = now
		if err := c.SetWriteDeadline(now.Add(c.writeTimeout)); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(b)
}

// stop ends the connection after all commands that have arrived are answered.
func (c *timedConn) stop() {
	c.stopping.Store(true)
	_ = c.SetReadDeadline(time.Unix(1, 0))
}
