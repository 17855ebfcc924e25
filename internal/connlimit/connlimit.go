// Package connlimit limits the number of connections to a port. Without it,
// clients could use up the file descriptors that a node needs for its files and
// for other nodes.
package connlimit

import (
	"context"
	"io"
	"math"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// maxPerPort limits the memory that idle connections use.
const maxPerPort = 10_000

// PerPort returns the maximum number of connections to one port: an eighth of
// the process's file descriptors, and at most 10,000. A node listens on three
// ports and also connects to other nodes. That leaves half of the descriptors
// for its files and its [Waiters].
func PerPort() int { return int(min(Descriptors()/8, maxPerPort)) }

// Descriptors returns how many file descriptors the process may use.
func Descriptors() uint64 {
	var files syscall.Rlimit // Go raises the soft limit to the hard limit at the start
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return math.MaxUint64
	}
	return files.Cur
}

// Limit limits the number of open connections to a port. If it is reached, a
// new connection replaces the one that has been idle for the longest time.
type Limit struct {
	max  int
	busy atomic.Int64
	// waiting counts the connections of [Waiters]. They are busy, and do not count towards max.
	waiting atomic.Int64

	mu    sync.Mutex
	conns map[io.Closer]*Conn
}

// New returns a Limit that allows max connections.
func New(max int) *Limit { return &Limit{max: max, conns: make(map[io.Closer]*Conn)} }

// Conn is an open connection that counts towards the limit.
type Conn struct {
	limit *Limit
	conn  io.Closer
	// idleSince is a time in Unix nanoseconds, or 0 while the connection is busy, or replaced.
	idleSince atomic.Int64
	// kept connections are never closed to make room.
	kept atomic.Bool
}

// replaced is the last value of idleSince in a connection that was closed to make room.
const replaced = -1

// MakeRoom ensures that another connection can be added, and closes an idle one
// if necessary. It returns false if the limit is reached and no connection can
// be closed.
func (l *Limit) MakeRoom() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.conns)-int(l.waiting.Load()) < l.max {
		return true
	}
	for {
		longest, since := l.longestIdle()
		if longest == nil {
			return false
		}
		if longest.idleSince.CompareAndSwap(since, replaced) { // else a request has just arrived on it
			delete(l.conns, longest.conn)
			longest.conn.Close()
			return true
		}
	}
}

// longestIdle returns nil if no connection may be closed. The caller holds the lock.
func (l *Limit) longestIdle() (longest *Conn, since int64) {
	for _, c := range l.conns {
		if idle := c.idleSince.Load(); idle != 0 && !c.kept.Load() && (longest == nil || idle < since) {
			longest, since = c, idle
		}
	}
	return longest, since
}

// Add counts a new connection, which starts idle. To make room for another one,
// [Limit.MakeRoom] may call its Close, which must not block. That happens at
// most once, and not after [Conn.Remove].
func (l *Limit) Add(conn io.Closer) *Conn {
	c := &Conn{limit: l, conn: conn}
	c.idleSince.Store(time.Now().UnixNano())
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[conn] = c
	return c
}

// SetIdle marks the connection as idle: it waits for the next request.
func (c *Conn) SetIdle(now time.Time) {
	if c.swapUnlessReplaced(now.UnixNano()) == 0 {
		c.limit.busy.Add(-1)
	}
}

// SetBusy marks the connection as busy, so that it is not closed to make room. It returns false if
// that has happened already. The caller must then execute no request that it has read, because the
// answer would be lost, and with it the element of a pop.
func (c *Conn) SetBusy() (open bool) {
	before := c.swapUnlessReplaced(0)
	if before != 0 && before != replaced {
		c.limit.busy.Add(1)
	}
	return before != replaced
}

// swapUnlessReplaced sets idleSince, and returns its earlier value.
func (c *Conn) swapUnlessReplaced(idleSince int64) int64 {
	for {
		before := c.idleSince.Load()
		if before == replaced || c.idleSince.CompareAndSwap(before, idleSince) {
			return before
		}
	}
}

// Remove stops counting the connection. The caller closes it.
func (c *Conn) Remove() {
	c.SetIdle(time.Now())
	c.limit.mu.Lock()
	defer c.limit.mu.Unlock()
	delete(c.limit.conns, c.conn)
}

// Crowded reports whether more than seven eighths of the connections are busy.
// A caller can then refuse clients, to leave the rest to other nodes.
func (l *Limit) Crowded() bool { return l.busy.Load()-l.waiting.Load() > int64(l.max-l.max/8) }

type connKey struct{}

// origin is the value of connKey.
type origin struct {
	limit *Limit
	conn  net.Conn
}

// ConnContext must be the ConnContext of the [http.Server] if [Limit.Keep] is
// used.
func (l *Limit) ConnContext(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, origin{limit: l, conn: conn})
}

// ConnOf returns the connection of a request, or nil without [Limit.ConnContext].
func ConnOf(r *http.Request) net.Conn {
	from, _ := r.Context().Value(connKey{}).(origin)
	return from.conn
}

// Replaced reports whether the connection of a request was closed to make room just before the request
// began. The handler must then not execute it. It needs [Limit.ConnContext] and [Limit.ConnState].
func Replaced(r *http.Request) bool { return ConnOf(r) != nil && Counted(r.Context()) == nil }

// Keep protects the connection of a request from being closed to make room. Use
// it for requests from other nodes.
func (l *Limit) Keep(r *http.Request) {
	conn := ConnOf(r)
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.conns[conn]; c != nil {
		c.kept.Store(true)
	}
}

// ConnState must be the ConnState of the [http.Server]. It stops counting
// connections that are hijacked.
func (l *Limit) ConnState(conn net.Conn, state http.ConnState) {
	if state == http.StateNew {
		if !l.MakeRoom() {
			conn.Close()
			return
		}
		l.Add(conn)
		return
	}
	l.mu.Lock()
	c := l.conns[conn]
	if c != nil && state == http.StateActive {
		c.SetBusy() // with the lock, so that MakeRoom does not close it meanwhile
	}
	l.mu.Unlock()
	switch {
	case c == nil:
	case state == http.StateActive:
	case state == http.StateIdle:
		c.SetIdle(time.Now())
	default:
		c.Remove()
	}
}
