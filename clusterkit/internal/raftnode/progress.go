package raftnode

import (
	"net"
	"slices"
	"sync"
	"time"
)

// bytesPerTimeout is how much data the slowest supported link carries in one rpcTimeout.
const bytesPerTimeout = 16 << 10

// progressConn extends the deadline of a large request while it makes progress. Raft's own deadline is
// fixed, so on a slow link every attempt would fail.
//
// A write shows progress only until the rest of the request is in the socket buffers, which can hold
// megabytes. So the request also continues while the peer responds on any connection, for as long as
// the slowest link would need. A silent peer ends every request after rpcTimeout.
type progressConn struct {
	net.Conn
	// lastHeard returns when the peer last sent data.
	lastHeard func() time.Time

	mu sync.Mutex
	// deadline is the earliest end of the current request, and sent counts its bytes.
	deadline time.Time
	sent     int64
	timer    *time.Timer
}

// SetDeadline begins a request.
func (c *progressConn) SetDeadline(deadline time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline = deadline
	c.sent = 0
	if c.timer == nil {
		c.timer = time.AfterFunc(rpcTimeout, c.expire)
	}
	c.timer.Reset(time.Until(deadline))
	return c.Conn.SetDeadline(time.Time{})
}

func (c *progressConn) Write(p []byte) (written int, err error) {
	for chunk := range slices.Chunk(p, bytesPerTimeout) {
		n, err := c.Conn.Write(chunk)
		written += n
		if err != nil {
			return written, err
		}
		c.mu.Lock()
		c.sent += int64(n)
		if next := time.Now().Add(rpcTimeout); next.After(c.deadline) {
			c.deadline = next
		}
		c.mu.Unlock()
	}
	return written, nil
}

// expire fails the current request if its time is over, and otherwise restarts the timer.
func (c *progressConn) expire() {
	untilSilent := rpcTimeout - time.Since(c.lastHeard())
	c.mu.Lock()
	defer c.mu.Unlock()
	untilDeadline := time.Until(c.deadline)
	untilDelivered := untilDeadline + time.Duration(c.sent/bytesPerTimeout)*rpcTimeout
	if wait := max(untilDeadline, min(untilSilent, untilDelivered)); wait > 0 {
		c.timer.Reset(wait)
		return
	}
	_ = c.Conn.SetDeadline(time.Now()) // it fails only if the connection is closed
}
