package resp

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// errInterrupted is returned by a read after [socket.interrupt]. The connection stays usable.
var errInterrupted = errors.New("the read was interrupted")

// socket is the connection of a client, with or without TLS. It sets the timeouts, and records what
// the client holds while the server waits for it.
type socket struct {
	net.Conn
	client *client
	// raw is the connection below TLS. Other goroutines close that, because it never blocks.
	raw         net.Conn
	idleTimeout time.Duration
	// The times at which the deadlines were last set. One is used for many reads or writes.
	readDeadline, writeDeadline time.Time
	stopping                    atomic.Bool

	mu sync.Mutex
	// bytes is the client's share of Server.memory.
	bytes int
	// since is when the server began to wait for the client, and zero while it does not wait.
	since    time.Time
	released bool
	// interrupted is set while the next read should return errInterrupted. It changes under mu.
	interrupted atomic.Bool
}

func (s *socket) Read(b []byte) (int, error) {
	now := time.Now()
	s.account(now)
	defer s.endWait()
	if now.Sub(s.readDeadline) > s.idleTimeout/8 {
		s.readDeadline = now
		if err := s.raw.SetReadDeadline(now.Add(s.idleTimeout)); err != nil {
			return 0, err
		}
	}
	if s.stopping.Load() {
		return 0, net.ErrClosed
	}
	if s.resume() {
		return 0, errInterrupted
	}
	n, err := s.Conn.Read(b)
	if n == 0 && errors.Is(err, os.ErrDeadlineExceeded) && s.resume() {
		return 0, errInterrupted
	}
	return n, err
}

// interrupt ends the current or the next read. Any goroutine may call it.
func (s *socket) interrupt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupted.Store(true)
	_ = s.raw.SetReadDeadline(time.Unix(1, 0)) // it fails only if the connection is closed
}

// resume reports whether there was an interrupt. If so, the next read sets its deadline again.
func (s *socket) resume() bool {
	if !s.interrupted.Load() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupted.Store(false)
	s.readDeadline = time.Time{}
	return true
}

func (s *socket) Write(b []byte) (int, error) {
	now, timeout := time.Now(), s.client.server.opts.WriteTimeout
	s.account(now)
	defer s.endWait()
	if now.Sub(s.writeDeadline) > timeout/8 {
		s.writeDeadline = now
		if err := s.raw.SetWriteDeadline(now.Add(timeout)); err != nil {
			return 0, err
		}
	}
	return s.Conn.Write(b)
}

// stop ends the connection after all commands that have arrived are answered.
func (s *socket) stop() {
	s.stopping.Store(true)
	_ = s.raw.SetReadDeadline(time.Unix(1, 0)) // it fails only if the connection is closed
}
