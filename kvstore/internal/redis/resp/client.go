package resp

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// commandsPerYield is the number of commands that one client executes before it yields to the other clients.
const commandsPerYield = 128

// client is one connection. A single task reads its commands, executes them in order, and writes
// the replies. Other goroutines may use server and id, and those methods of conn, activity, meter
// and memory that say so.
type client struct {
	server *Server
	conn   *socket
	in     *input.Reader
	out    writer
	// quit closes the connection once the replies so far are written. malformed is set with it
	// after a protocol error.
	quit, malformed bool

	id      int64
	name    string
	library library
	// arrival describes the address by which the client has reached this node.
	arrival Arrival
	// session has the permissions of the client. It is nil before AUTH.
	session Session
	// sentToken is set once the client has sent a token, even an invalid one. It is then no longer anonymous.
	sentToken bool
	// userName is that of the session's user. It stays if the user is deleted.
	userName string

	// caller represents the connection to the router. It has the task, the timeout and the database.
	caller route.Caller
	// single holds the command of a request with one command, which saves an allocation.
	single [1]args

	activity activity
	meter    clients.Meter
	memory   memoryAccount
	features features
}

// serve serves the connection until it ends. The replies to commands that have arrived together
// share one write.
func (c *client) serve() {
	for {
		c.executeArrived()
		c.features.beforeFlush()
		c.activity.noteIdle()
		c.features.betweenCommands()
		c.out.flush()
		if c.closing() {
			discardInput(c)
			return
		}
		if open := c.read(); !open {
			return
		}
	}
}

// executeArrived executes the commands in the input buffer.
func (c *client) executeArrived() {
	c.features.betweenCommands()
	for n := 1; !c.closing(); n++ {
		found := c.executeNext()
		if !found && !c.features.awaitMoreCommands() {
			return
		}
		c.features.betweenCommands()
		if n%commandsPerYield == 0 {
			c.caller.Task.Yield()
		}
	}
}

// executeNext executes the next command. It returns false if none has arrived completely.
func (c *client) executeNext() (found bool) {
	c.in.Limit = c.memory.inputLimit()
	a, err := c.in.Next()
	if err != nil {
		c.rejectInput(err)
		return true
	}
	if a == nil {
		return false
	}
	cmd := command.Find(c.server.commands, a[0])
	scope := c.features.beforeCommand(cmd, a)
	c.execute(cmd, a)
	c.memory.releaseScratch()
	c.features.afterCommand(scope, a)
	return true
}

// rejectInput responds to input that violates the protocol, or that the reader has skipped because
// it exceeds a limit.
func (c *client) rejectInput(err error) {
	if errors.As(err, new(input.ProtocolError)) {
		c.quit = true
		c.malformed = true
		c.respond(response{err: refusalOfInput(err)})
		return
	}
	c.activity.noteArguments(c.in.Skipped())
	c.reject(nil, errSkipped(c, err))
}

// read waits until more input has arrived, or [socket.interrupt] is called. It returns false if the
// connection has ended.
func (c *client) read() (open bool) {
	c.single[0] = nil // it points into the input buffer
	c.in.Release()
	c.meter.Flush(c.sender())
	if admitted := c.memory.admitInput(); !admitted {
		return false
	}
	c.conn.markIdle()
	if err := c.in.Fill(); err != nil && !errors.Is(err, errInterrupted) {
		return false
	}
	if open := c.conn.counted.SetBusy(); !open {
		return false
	}
	c.activity.noteInput()
	return true
}

// closing reports whether the connection executes no further commands.
func (c *client) closing() bool {
	return c.quit || c.out.broken || c.conn.overflow != nil || c.killed()
}

// warn logs a problem with this client.
func (c *client) warn(text string, attributes ...any) {
	c.server.opts.Logger.With("client_id", c.id, "address", c.conn.RemoteAddr().String()).Warn(text, attributes...)
}
