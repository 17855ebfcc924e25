package resp

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// errInterrupted is returned by a read after [socket.interrupt]. The connection stays usable.
var errInterrupted = errors.New("the read was interrupted")

// pollEvery is the number of interrupts after which a read looks for input all the same. A flood of
// messages would otherwise keep the server from the commands of their subscriber.
const pollEvery = 16

// socket is the connection of a client, with or without TLS. It sets the timeouts, and records what
// the client holds while the server waits for it.
type socket struct {
	net.Conn
	client *client
	// raw is the connection below TLS. Other goroutines close that, because it never blocks.
	raw net.Conn
	// counted is the connection's slot among [Options.MaxClients], or nil if none was free.
	counted *connlimit.Conn
	// outbox lies between raw and TLS. backlog has the input that was read while replies waited there.
	outbox  outboxConn
	backlog backlog
	// overflow is nil unless the backlog has outgrown the memory for clients.
	overflow    *overflow
	idleTimeout time.Duration
	// readDeadline is when the deadline was last set. One is used for many reads.
	readDeadline time.Time
	stopping     atomic.Bool
	// preempted counts the reads that an interrupt has ended before they began.
	preempted int

	mu sync.Mutex
	// interrupted is set while the next read should return errInterrupted. It changes under mu.
	interrupted atomic.Bool
}

// newSocket returns the socket of a client. secure adds TLS, unless it is nil.
func newSocket(c *client, raw net.Conn, secure func(net.Conn) net.Conn) *socket {
	s := &socket{client: c, raw: raw, outbox: outboxConn{Conn: raw}, idleTimeout: c.server.opts.IdleTimeout}
	s.Conn = &s.outbox
	if secure != nil {
		s.Conn = secure(&s.outbox)
	}
	return s
}

// Read returns the backlog first, and then what the client sends.
func (s *socket) Read(b []byte) (n int, err error) {
	now := time.Now()
	s.client.memory.beginTransfer()
	defer func() { s.client.memory.endTransfer(n) }()
	if now.Sub(s.readDeadline) > s.idleTimeout/8 {
		s.readDeadline = now
		if err := s.raw.SetReadDeadline(now.Add(s.idleTimeout)); err != nil {
			return 0, err
		}
	}
	if s.stopping.Load() {
		return 0, net.ErrClosed
	}
	if !s.backlog.empty() {
		s.client.caller.Task.Yield() // as a read of the connection does
		return s.backlog.Read(b)
	}
	if s.interrupted.Load() {
		s.resume()
		s.preempted++
		if s.preempted%pollEvery == 0 {
			s.receive(time.Millisecond)
		}
		return 0, errInterrupted
	}
	n, err = s.Conn.Read(b)
	if n == 0 && errors.Is(err, os.ErrDeadlineExceeded) && s.interrupted.Load() {
		s.resume()
		return 0, errInterrupted
	}
	return n, err
}

// receive adds to the backlog what arrives within a time, and reports whether that was anything.
func (s *socket) receive(wait time.Duration) bool {
	s.readDeadline = time.Time{}
	_ = s.raw.SetReadDeadline(time.Now().Add(wait)) // it fails only if the connection is closed
	return s.backlog.readFrom(s.Conn)
}

// inputUntil returns a source for one read, which waits no longer than the deadline.
func (s *socket) inputUntil(deadline time.Time) io.Reader {
	if !s.backlog.empty() {
		return &s.backlog
	}
	s.readDeadline = time.Time{}
	_ = s.raw.SetReadDeadline(deadline) // it fails only if the connection is closed
	return s.Conn
}

// awaitInput adds the next input to the backlog, unless an interrupt comes first. It has no timeout. It
// returns false when the connection has ended.
func (s *socket) awaitInput() bool {
	now := time.Now()
	s.client.memory.beginTransfer()
	defer s.client.memory.endTransfer(0)
	s.readDeadline = time.Time{}
	err := s.raw.SetReadDeadline(now.Add(never))
	if err == nil && !s.interrupted.Load() && !s.stopping.Load() {
		err = s.readDuringWait()
	}
	if s.interrupted.Load() {
		s.resume()
	}
	return err == nil || errors.Is(err, os.ErrDeadlineExceeded)
}

// readDuringWait adds one read to the backlog. Most clients send nothing while their command waits, so the
// first read has a small buffer instead of a chunk.
func (s *socket) readDuringWait() error {
	if !s.backlog.empty() {
		_, err := s.backlog.fill(s.Conn)
		return err
	}
	first := make([]byte, 64)
	n, err := s.Conn.Read(first)
	if n > 0 {
		s.backlog.readFrom(bytes.NewReader(first[:n]))
	}
	return err
}

// interrupt ends the current or the next read. Any goroutine may call it.
func (s *socket) interrupt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupted.Store(true)
	_ = s.raw.SetReadDeadline(time.Unix(1, 0)) // it fails only if the connection is closed
}

// resume ends an interrupt. The next read sets its deadline again.
func (s *socket) resume() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupted.Store(false)
	s.readDeadline = time.Time{}
}

// send sends replies. It leaves those in the outbox that the client does not read in time.
func (s *socket) send(parts ...[]byte) error {
	if hasTLS := s.Conn != &s.outbox; !hasTLS {
		return s.outbox.WriteAnswers(parts...)
	}
	s.outbox.Answering = true
	defer func() { s.outbox.Answering = false }()
	_, err := task.WriteParts(s.Conn, parts...)
	return err
}

// never is the idle timeout of a client that has none.
const never = 100 * 365 * 24 * time.Hour

// chooseIdleTimeout sets the time after which a silent client is closed.
func (s *socket) chooseIdleTimeout() {
	c := s.client
	timeout := c.server.opts.IdleTimeout
	switch {
	case c.needsLogin():
		timeout = min(loginTimeout, timeout)
	case c.features.mayStaySilent():
		timeout = never
	}
	s.idleTimeout = timeout
	s.readDeadline = time.Time{} // the next read sets its deadline again
}

// markIdle lets a new client replace this one if the port is full, unless the connection is in use
// without commands.
func (s *socket) markIdle() {
	if !s.client.features.mayStaySilent() {
		s.counted.SetIdle(time.Now())
	}
}

// stop ends the connection after all commands that have arrived have their replies. Any goroutine
// may call it.
func (s *socket) stop() {
	s.stopping.Store(true)
	_ = s.raw.SetReadDeadline(time.Unix(1, 0)) // it fails only if the connection is closed
}
