package resp

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/outbox"
)

// Many libraries send a whole pipeline before they read an answer. If the server only waited to
// write, both sides would block. So it reads on, and keeps the commands without executing them:
// their answers can be far larger.
//
// If the memory for clients is used up and the client still does not read, the pipeline overflows.
// The server then only counts the commands, answers each with an error, and closes the connection.
// It executes no later command, which may depend on a refused SELECT or MULTI.

const (
	// chunkSize is the unit in which a backlog grows.
	chunkSize = 16 << 10
	// readTurn is how long the server reads before it tries to write again.
	readTurn = 10 * time.Millisecond
	// The server waits between these times for a write before it tries to read again.
	minWriteTurn = time.Millisecond
	maxWriteTurn = 250 * time.Millisecond
	// overflowAfter is how long a client must have read nothing before its pipeline overflows. A client
	// that reads while it sends is only slowed down.
	overflowAfter = time.Second
	// The server takes a client to have sent everything after quietTime without data, and waits at
	// most maxLinger for that.
	quietTime = 200 * time.Millisecond
	maxLinger = 5 * time.Second
)

const errOverflow = refusal(command.Limit + "not executed: the pipeline does not fit into the memory for clients: send fewer commands before you read")

// backlog is input that the server has read ahead, and not parsed yet.
type backlog struct {
	chunks [][]byte
	// received counts the bytes that were ever added.
	received int64
}

func (b *backlog) empty() bool { return len(b.chunks) == 0 }

func (b *backlog) memory() int { return len(b.chunks) * chunkSize }

// readFrom adds the data of one read, and reports whether there were any.
func (b *backlog) readFrom(src io.Reader) bool {
	n, _ := b.fill(src) // a later read returns a lasting error again
	return n > 0
}

// fill is like readFrom, and returns the result of the read.
func (b *backlog) fill(src io.Reader) (int, error) {
	chunks := b.chunks
	if b.empty() || isFull(chunks[len(chunks)-1]) {
		chunks = append(chunks, make([]byte, 0, chunkSize))
	}
	last := &chunks[len(chunks)-1]
	n, err := src.Read((*last)[len(*last):cap(*last)])
	if n > 0 {
		*last = (*last)[:len(*last)+n]
		b.chunks = chunks
		b.received += int64(n)
	}
	return n, err
}

func isFull(chunk []byte) bool { return len(chunk) == cap(chunk) }

// Read moves the oldest data into dst. The backlog must not be empty.
func (b *backlog) Read(dst []byte) (int, error) {
	n := copy(dst, b.chunks[0])
	b.chunks[0] = b.chunks[0][n:]
	if len(b.chunks[0]) == 0 {
		b.chunks[0] = nil
		b.chunks = b.chunks[1:]
	}
	if b.empty() {
		b.chunks = nil
	}
	return n, nil
}

// sendUnsent waits until the client has read the answers in the outbox. Meanwhile it reads ahead. It
// returns early if the client should rather go on with its transaction, and must be called again before
// the server waits for input.
func (c *client) sendUnsent() error {
	s := c.conn
	timeout := c.server.opts.WriteTimeout
	// The client has last read at lastRead. lastActive also counts the commands that it has sent.
	lastRead := time.Now()
	lastActive := lastRead
	turn := minWriteTurn
	for !s.outbox.Empty() && !c.queuesOn() {
		s.account(lastActive)
		progress, err := s.outbox.Retry(turn)
		if err != nil {
			return err
		}
		turn = min(2*turn, maxWriteTurn)
		if progress {
			lastRead = time.Now()
			lastActive = lastRead
			turn = outbox.Patience
			continue
		}
		if time.Since(lastActive) > timeout {
			c.warn("closing a RESP client: it does not read its answers", "timeout", timeout)
			return os.ErrDeadlineExceeded
		}
		before := s.backlog.memory()
		arrived := c.readAhead(lastRead)
		if arrived {
			turn = minWriteTurn
		}
		if s.backlog.memory() > before {
			lastActive = time.Now()
		}
	}
	return nil
}

// queuesOn reports whether a client that does not read has sent further commands of a transaction. Their
// answers are short, and a large transaction must wait for its share of the pool, not fill the backlog.
func (c *client) queuesOn() bool {
	const maxUnsent = 8 << 20 // more than QUEUED for each command of the largest transaction
	return c.transaction != nil && !c.conn.backlog.empty() && c.conn.outbox.Memory() < maxUnsent && !c.overflowed && !c.quit
}

// readAhead reads for one turn, and reports whether data have arrived. The client has read no answer
// since lastRead.
func (c *client) readAhead(lastRead time.Time) (arrived bool) {
	s := c.conn
	if s.stopping.Load() || c.needsLogin() {
		return false
	}
	end := time.Now().Add(readTurn)
	for time.Now().Before(end) {
		full := !c.server.hasRoomForBacklog()
		if full && !c.overflowed && time.Since(lastRead) < overflowAfter {
			break
		}
		received := s.receive(readTurn)
		if !received {
			break
		}
		arrived = true
		if full && !c.overflowed && !c.quit {
			c.overflow()
		}
		if c.overflowed || c.quit {
			c.skipBacklog()
		}
		s.account(time.Now())
		if c.queuesOn() && s.backlog.memory() >= input.KeptBuffer {
			break
		}
	}
	return arrived
}

// hasRoomForBacklog leaves an eighth of the memory for clients to their commands and answers.
func (s *Server) hasRoomForBacklog() bool {
	return s.memory.Load() < s.opts.BacklogMemory-s.opts.BacklogMemory/8
}

func (c *client) overflow() {
	c.warn("refusing the rest of a RESP pipeline: the client reads no answers, and the memory for clients is used up",
		"pipeline_bytes", c.conn.backlog.memory(), "limit_bytes", c.server.opts.BacklogMemory)
	c.overflowed = true
	c.in.Detach()
	c.in.Limit = input.Limit{} // the commands are only counted
}

// skipBacklog drops the backlog. After an overflow, it counts the commands that need an answer.
func (c *client) skipBacklog() {
	for c.overflowed && !c.quit {
		a, err := c.in.Next()
		switch {
		case errors.As(err, new(input.ProtocolError)):
			c.quit = true
		case a != nil || err != nil:
			c.skipped++
		case c.conn.backlog.empty():
			return
		default:
			c.caller.Task.Yield()
			_ = c.in.FillFrom(&c.conn.backlog) // the backlog has data
		}
	}
	c.conn.backlog.chunks = nil
}

// skipRest reads until the client has sent everything. A connection that closes with unread input is
// reset, and the client may then lose its last answers.
func (c *client) skipRest() {
	end := time.Now().Add(maxLinger)
	for !c.broken && !c.conn.stopping.Load() && time.Now().Before(end) {
		received := c.conn.receive(quietTime)
		if !received {
			return
		}
		c.skipBacklog()
	}
}

// refuseRest answers the commands after an overflow, and ends the connection.
func (c *client) refuseRest() {
	c.settle()
	c.skipRest()
	refused := errorReply(string(errOverflow))
	for c.skipped > 0 && !c.broken {
		c.encode(&refused)
		c.skipped--
	}
	c.quit = true
	c.flush()
}
