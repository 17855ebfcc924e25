package resp

import (
	"sync"
	"time"
)

// commandBytes is about the memory of a command without its key and value.
const commandBytes = 192

// memory returns the memory that the client uses, in bytes.
func (c *client) memory() int {
	n := len(c.in.buf) + cap(c.out) + c.pipeline.Bytes() + len(c.name)
	if t := c.transaction; t != nil {
		n += t.bytes + t.commands*commandBytes
	}
	for i := range c.watched {
		n += len(c.watched[i].Key) + commandBytes
	}
	return n
}

// share is the part of Server.memory that belongs to a client outside of the loops, such as
// one with TLS. Its goroutine blocks on the connection, so other goroutines close it.
type share struct {
	client *client

	mu    sync.Mutex
	bytes int
	// since is when the server began to wait for the client, and zero while it does not wait.
	since    time.Time
	released bool
}

// beginWait records the memory of the client before its goroutine reads or writes.
func (s *share) beginWait(now time.Time) {
	server, bytes := s.client.server, s.client.memory()
	s.mu.Lock()
	if !s.released && bytes != s.bytes {
		server.memory.Add(int64(bytes - s.bytes))
		s.bytes = bytes
	}
	s.since = now
	s.mu.Unlock()
	if bytes > keptBuffer && server.overLimit() {
		server.relieve()
	}
}

func (s *share) endWait() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since = time.Time{}
}

// stalled reports whether the server waits for a client that holds much memory, and since when.
func (s *share) stalled() (since time.Time, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.since, !s.since.IsZero() && s.bytes > keptBuffer
}

// release stops counting the client.
func (s *share) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.client.server.memory.Add(-int64(s.bytes))
	s.bytes, s.released = 0, true
}

func (s *Server) overLimit() bool { return s.memory.Load() > s.opts.MaxMemory }

// relieve closes clients outside of the loops while all clients together use too much memory.
// It starts with the client that has made the server wait longest.
func (s *Server) relieve() {
	for conn := s.releaseSlowest(); conn != nil; conn = s.releaseSlowest() {
		conn.Close()
		conn.share.client.logEviction()
	}
}

// releaseSlowest returns the next connection that relieve closes, or nil.
func (s *Server) releaseSlowest() (slowest *timedConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.overLimit() {
		return nil
	}
	var earliest time.Time
	for c := range s.clients {
		if conn, ok := c.conn.(*timedConn); ok {
			if since, ok := conn.share.stalled(); ok && (slowest == nil || since.Before(earliest)) {
				slowest, earliest = conn, since
			}
		}
	}
	if slowest != nil {
		slowest.share.release()
	}
	return slowest
}

func (c *client) logEviction() {
	c.server.opts.Logger.Warn("closing a RESP client to free memory: it does not read its answers, or does not complete a command", "client", c.id)
}
