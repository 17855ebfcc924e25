package resp

import (
	"errors"
	"os"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
)

// This file handles backpressure from a client that does not read its replies.
//
// Many libraries send a whole pipeline before they read a reply. If the server only waited to
// write, both sides would block. So it reads on, and keeps the commands without executing them:
// their replies can be far larger.
//
// If the memory for clients is used up and the client still does not read, the pipeline overflows.
// The server then only counts the commands, rejects each with an error, and closes the connection.
// It executes no later command, which may depend on a rejected SELECT or MULTI.

const (
	// readTurn is how long the server reads before it tries to write again.
	readTurn = 10 * time.Millisecond
	// overflowAfter is how long a client must have read nothing before its pipeline overflows. A client
	// that reads while it sends is only slowed down.
	overflowAfter = time.Second
	// The server takes a client to have sent everything after quietTime without data, and waits at
	// most maxLinger for that.
	quietTime = 200 * time.Millisecond
	maxLinger = 5 * time.Second
)

// writeTurn is how long the server waits for a write before it tries to read again.
var writeTurn = sleep.Backoff{Min: time.Millisecond, Max: 250 * time.Millisecond}

const errOverflow = refusal(command.Limit + "not executed: the pipeline does not fit into the memory for clients: send fewer commands before you read")

// drainOutbox waits until the client has read the replies in the outbox. Meanwhile it reads ahead. It
// returns early if the client should rather go on with its transaction, and must be called again before
// the server waits for input.
func (s *socket) drainOutbox() error {
	c := s.client
	timeout := c.server.opts.WriteTimeout
	// The client has last read at lastRead. lastActive also counts the commands that it has sent.
	lastRead := time.Now()
	lastActive := lastRead
	turn := writeTurn.Min
	c.memory.beginTransfer()
	defer c.memory.endTransfer(0)
	for !s.outbox.Empty() && !s.continuesTransaction() {
		sent, err := s.outbox.Retry(turn)
		c.memory.noteProgress(sent)
		if err != nil {
			return err
		}
		turn = writeTurn.Next(turn)
		if sent > 0 {
			lastRead = time.Now()
			lastActive = lastRead
			turn = outboxPatience
			continue
		}
		if time.Since(lastActive) > timeout {
			c.warn("closing a RESP client: it does not read its answers", "timeout", timeout)
			return os.ErrDeadlineExceeded
		}
		before := s.backlog.memory()
		arrived := s.readAhead(lastRead)
		if arrived {
			turn = writeTurn.Min
		}
		if s.backlog.memory() > before {
			lastActive = time.Now()
		}
	}
	return nil
}

// continuesTransaction reports whether a client that does not read has sent further commands of a
// transaction. Their replies are short, and a large transaction must wait for the pool,
// not fill the backlog.
func (s *socket) continuesTransaction() bool {
	const maxUnsent = 8 << 20 // more than QUEUED for each command of the largest transaction
	c := s.client
	return c.features.transaction != nil && !s.backlog.empty() && s.outbox.Memory() < maxUnsent && s.overflow == nil && !c.quit
}

// readAhead reads for one turn, and reports whether data have arrived. The client has read no reply
// since lastRead.
func (s *socket) readAhead(lastRead time.Time) (arrived bool) {
	c := s.client
	if s.stopping.Load() || c.needsLogin() {
		return false
	}
	end := time.Now().Add(readTurn)
	for time.Now().Before(end) {
		full := !c.server.hasRoomForBacklog()
		if full && s.overflow == nil && time.Since(lastRead) < overflowAfter {
			break
		}
		before := s.backlog.received
		received := s.receive(readTurn)
		if !received {
			break
		}
		arrived = true
		if full && s.overflow == nil && !c.quit {
			s.overflow = beginOverflow(c)
		}
		if s.overflow != nil || c.quit {
			s.skipBacklog()
		}
		c.memory.noteProgress(int(s.backlog.received - before))
		if s.continuesTransaction() && s.backlog.memory() >= input.KeptBuffer {
			break
		}
	}
	return arrived
}

// hasRoomForBacklog leaves an eighth of the memory for clients to their commands and replies.
func (s *Server) hasRoomForBacklog() bool {
	return s.buffers.Used() < s.opts.BacklogMemory-s.opts.BacklogMemory/8
}

// skipBacklog drops the backlog. After an overflow, it first counts the commands in it.
func (s *socket) skipBacklog() {
	if s.overflow != nil {
		s.overflow.countCommands()
	}
	s.backlog.chunks = nil
}

// skipRest reads until the client has sent everything. A connection that closes with unread input is
// reset, and the client may then lose its last replies.
func (s *socket) skipRest() {
	end := time.Now().Add(maxLinger)
	for !s.client.out.broken && !s.stopping.Load() && time.Now().Before(end) {
		received := s.receive(quietTime)
		if !received {
			return
		}
		s.skipBacklog()
	}
}

// discardInput consumes what a client still sends after an overflow or a protocol error, before the
// server closes its connection.
func discardInput(c *client) {
	switch {
	case c.conn.overflow != nil:
		c.conn.overflow.rejectRest()
	case c.malformed:
		c.conn.skipRest()
	}
}

// overflow is the state of a connection whose pipeline has not fit into the memory for clients.
type overflow struct {
	client *client
	// skipped counts the commands that were dropped, and have no reply yet.
	skipped int
}

// beginOverflow makes the reader drop all further commands.
func beginOverflow(c *client) *overflow {
	c.warn("refusing the rest of a RESP pipeline: the client reads no answers, and the memory for clients is used up",
		"pipeline_bytes", c.conn.backlog.memory(), "limit_bytes", c.server.opts.BacklogMemory)
	c.in.Detach()
	c.in.Limit = input.Limit{} // the commands are only counted
	return &overflow{client: c}
}

// countCommands consumes the backlog, and counts the commands that need a reply.
func (o *overflow) countCommands() {
	c := o.client
	for !c.quit {
		a, err := c.in.Next()
		switch {
		case errors.As(err, new(input.ProtocolError)):
			c.quit = true
		case a != nil || err != nil:
			o.skipped++
		case c.conn.backlog.empty():
			return
		default:
			c.caller.Task.Yield()
			_ = c.in.FillFrom(&c.conn.backlog) // the backlog has data
		}
	}
}

// rejectRest replies to each dropped command with an error, and ends the connection.
func (o *overflow) rejectRest() {
	c := o.client
	c.features.drainPipeline()
	c.conn.skipRest()
	rejection := errorReply(string(errOverflow))
	for o.skipped > 0 && !c.out.broken {
		c.out.encode(&rejection)
		o.skipped--
	}
	c.quit = true
	c.out.flush()
}
