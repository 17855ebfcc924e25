package resp

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/blocking"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A command such as BLPOP waits on a goroutine of its own. The connection reads on meanwhile, because
// only a read shows that the client is gone. Later commands stay in the backlog.

// block executes a command that may wait, outside a transaction.
func (c *client) block(cmd *row, a args) (reply, error) {
	waiting := blocking.Parse(c.keep(a))
	if waiting == nil {
		return reply{}, c.submitAlone(cmd, a)
	}
	if key := cmd.FirstKey(a); inSlot(cmd, a, key) {
		if err := c.elsewhere(key); err != nil {
			return reply{}, err
		}
	}
	r, err := c.awaitElements(waiting)
	if large, ok := errors.AsType[*blocking.LargeRead](err); ok {
		return c.readLarge(cmd, large.Args)
	}
	return r, err
}

// readLarge executes an XREAD that has found records. If they were deleted meanwhile, it waits again.
func (c *client) readLarge(cmd *row, a args) (reply, error) {
	elsewhere := c.caller.Elsewhere
	c.caller.Elsewhere = route.Forward // after MOVED, the client would resolve "$" again, and skip these records
	replies, err := c.server.opts.Store.Do(&c.caller, message.Request{Commands: []args{a}})
	c.caller.Elsewhere = elsewhere
	done := c.complete(answer{}, replies, err)
	if done.err == nil && len(done.reply.Items) == 0 {
		return c.block(cmd, a)
	}
	return done.reply, done.err
}

// awaitElements runs a blocking command, and counts its reply towards the client's claim.
func (c *client) awaitElements(waiting *blocking.Command) (reply, error) {
	claim := c.server.opts.Quota.NewClaim() // the command runs on another goroutine
	defer func() {
		c.claim.Add(claim.Bytes())
		claim.Release()
	}()
	sender := blocking.Client{
		Client:  route.Client{Database: c.caller.Database, Rights: c.caller.Rights, Memory: &claim},
		Conn:    c.counted,
		History: &c.lastWait,
	}

	// The number of waiters has a limit of its own, so their buffers take no memory from other clients.
	c.server.memory.Add(-input.ReadBuffer)
	defer c.server.memory.Add(input.ReadBuffer)
	return c.runBlocking(func(ctx context.Context) (reply, error) {
		return c.server.opts.Blocking.Run(ctx, sender, waiting)
	})
}

// runBlocking sends the earlier answers, and then calls run on a goroutine of its own. The context ends
// when the client is gone, or the server stops.
func (c *client) runBlocking(run func(context.Context) (reply, error)) (reply, error) {
	start := c.takeStart()
	c.settle()
	c.flush()
	if c.broken {
		return reply{}, errBroken
	}
	c.noteArguments(start.args) // it is not slow because it waits, but it may fail for a limit
	c.publishState()
	c.share.Set(0) // the wait may take hours

	ctx, cancel := context.WithCancel(c.caller.Context)
	defer cancel()
	done := make(chan answer, 1)
	go c.runApart(ctx, run, done)
	result := c.awaitBlocking(done, cancel)

	abandoned := ctx.Err() != nil && result.reply.Kind == message.NilArray
	if abandoned || result.err == blocking.ErrStopping { //nolint:errorlint // errors.Is would only compare the codes
		c.quit = true // a client that is still there connects to another node
		return reply{}, errSubmitted
	}
	if size := message.Size(result.reply); size > input.LargeCommand {
		c.share.Set(size) // the elements are taken, so the client must not be closed to make room for them
	}
	return result.reply, result.err
}

// runApart sends the result of run to done, and wakes the connection.
func (c *client) runApart(ctx context.Context, run func(context.Context) (reply, error), done chan<- answer) {
	var result answer
	defer func() {
		if value := recover(); value != nil {
			result.err = c.server.opts.Recovered(value)
		}
		done <- result
		c.conn.interrupt()
		c.caller.Task.Wake()
	}()
	result.reply, result.err = run(ctx)
}

// awaitBlocking returns the result. It calls cancel when the connection ends, and sends pushes meanwhile.
func (c *client) awaitBlocking(done <-chan answer, cancel func()) answer {
	connected := true
	for len(done) == 0 {
		switch {
		case !connected:
			c.caller.Task.Sleep(time.Time{})
		case c.server.hasRoomForBacklog():
			connected = c.conn.awaitInput()
		default:
			c.caller.Task.Sleep(time.Now().Add(quietTime))
		}
		c.push()
		c.flush()
		if !connected || c.broken || c.quit || c.conn.stopping.Load() {
			connected = false
			cancel()
		}
	}
	return <-done
}

func (s *Server) blockedClients() int {
	if s.opts.Blocking == nil {
		return 0
	}
	return s.opts.Blocking.Blocked()
}
