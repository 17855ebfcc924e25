package resp

import (
	"math"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const noMemoryText = "the answer does not fit into the memory for clients: ask for fewer keys, or use SCAN"

// collectedAnswers limits an answer that is collected in parts, as that of KEYS is, on a node with little
// memory. It may be this many times as large as the answer to one request.
const collectedAnswers = 4

// memory returns the memory that the client uses, in bytes.
func (c *client) memory() int {
	n := c.in.Memory() + c.held + len(c.name) + c.watched.memory()
	n += c.conn.backlog.memory() + c.outputMemory()
	if c.transaction != nil {
		n += c.transaction.memory
	}
	return n
}

// outputMemory leaves out the piece of a push. The number of connections limits those. If they counted, one
// message to many subscribers would use up the memory, and the server would close other clients for it.
func (c *client) outputMemory() int {
	n := cap(c.out) + c.conn.outbox.Memory()
	if c.getsPushes {
		return max(0, n-pushMemory)
	}
	return n
}

func sizeOf(a args) (n int) {
	for _, arg := range a {
		n += len(arg)
	}
	return n
}

// hold counts a part of an answer that is being collected. It returns an error if the answer does not fit.
func (c *client) hold(bytes int) error { return c.holdAndReserve(bytes, 0) }

// holdAndReserve is like hold, and also reserves memory for the next part. The memory comes from the quota. If
// that is used up or the answer has become large, the client waits for a share of the pool.
func (c *client) holdAndReserve(bytes, next int) error {
	c.held += bytes
	if err := c.checkCollected(c.held); err != nil {
		return err
	}
	fitsQuota := c.held <= maxHeld && c.share.Bytes() == 0 && c.claim.TrySet(c.held+next)
	if !fitsQuota {
		if !c.awaitShare(c.memory()+next, txn.LargeTimeout) {
			return errNoRoom
		}
		c.claim.Release()
	}
	c.conn.account(time.Time{})
	return nil
}

// checkCollected returns an error if an answer that is collected in parts may not have this size.
func (c *client) checkCollected(bytes int) error {
	opts := &c.server.opts
	most := min(opts.MaxMemory, collectedAnswers*int64(opts.Limits.Answer))
	if bytes > maxHeld && int64(bytes) > most {
		return c.server.errLimit(noMemoryText, bytes, int(opts.MaxMemory))
	}
	return nil
}

// checkValuesFit returns an error if the values of some keys are too large for one answer. It reads only
// their sizes.
func (c *client) checkValuesFit(keys args) error {
	var request message.Request
	for _, key := range keys {
		request.Commands = append(request.Commands, args{[]byte("STRLEN"), key})
	}
	sizes, _ := c.server.opts.Store.Do(&c.caller, request) // after an error, hold still enforces the limit
	var total int64
	for _, size := range sizes {
		total += size.Int
	}
	return c.checkCollected(int(min(total, math.MaxInt32)))
}

// account records the memory of the client, and since when the server waits for it.
func (s *socket) account(since time.Time) {
	server := s.client.server
	total := s.client.memory()
	bytes := max(0, total-s.client.share.Bytes())
	s.mu.Lock()
	s.total = total
	if !s.released && bytes != s.bytes {
		server.memory.Add(int64(bytes - s.bytes))
		s.bytes = bytes
	}
	s.since = since
	s.mu.Unlock()
	if bytes > input.KeptBuffer && server.overLimit() {
		server.relieve()
	}
}

func (s *socket) endWait() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since = time.Time{}
}

// stalled reports whether the server waits for a client that holds much memory, and since when.
func (s *socket) stalled() (since time.Time, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.since, !s.since.IsZero() && s.bytes > input.KeptBuffer
}

// accounted returns the memory of the client as it was last recorded.
func (s *socket) accounted() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.total
}

// release stops counting the client.
func (s *socket) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.client.server.memory.Add(-int64(s.bytes))
	s.bytes = 0
	s.released = true
}

func (s *Server) overLimit() bool { return s.memory.Load() > s.opts.MaxMemory }

// relieve closes clients while all of them together use too much memory. It starts with the client
// that has made the server wait longest.
func (s *Server) relieve() {
	for {
		conn := s.releaseSlowest()
		if conn == nil {
			return
		}
		conn.raw.Close()
		s.opts.Logger.Warn("closing a RESP client to free memory: it does not read its answers, or does not complete a command", "client", conn.client.id)
	}
}

// releaseSlowest returns the next connection that relieve closes, or nil.
func (s *Server) releaseSlowest() (slowest *socket) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.overLimit() {
		return nil
	}
	var earliest time.Time
	for c := range s.clients {
		since, stalled := c.conn.stalled()
		if stalled && (slowest == nil || since.Before(earliest)) {
			slowest = c.conn
			earliest = since
		}
	}
	if slowest != nil {
		slowest.release()
	}
	return slowest
}
