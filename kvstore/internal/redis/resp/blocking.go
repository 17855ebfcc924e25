package resp

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/blocking"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// blocker runs the blocking commands of a connection, such as BLPOP. Each waits on a goroutine of its
// own. The connection reads on meanwhile, because only a read shows that the client is gone. Later
// commands stay in the backlog.
type blocker struct {
	client *client
	// history tells the next command whether the last one has timed out on the same keys.
	history blocking.History
}

// blockerOf returns the blocker of a client, and creates it on first use.
func blockerOf(c *client) *blocker {
	if c.features.blocker == nil {
		c.features.blocker = &blocker{client: c}
	}
	return c.features.blocker
}

// execute executes a command that may wait, outside a transaction.
func (b *blocker) execute(cmd *row, a args) (reply, error) {
	c := b.client
	waiting := blocking.Parse(c.in.Keep(a))
	if waiting == nil { // it cannot wait, like XREAD without BLOCK
		if c.features.inPipeline() {
			return reply{}, pipelineOf(c).addCommand(cmd, a)
		}
		c.executePlain(cmd, a)
		return reply{}, errResponded
	}
	if key := cmd.FirstKey(a); inSlot(cmd, a, key) {
		if err := c.features.redirector.elsewhere(key); err != nil {
			return reply{}, err
		}
	}
	r, err := b.awaitElements(waiting)
	if large, ok := errors.AsType[*blocking.LargeRead](err); ok {
		return b.readLarge(cmd, large.Args)
	}
	return r, err
}

// readLarge executes an XREAD that has found records. If they were deleted meanwhile, it waits again.
func (b *blocker) readLarge(cmd *row, a args) (reply, error) {
	c := b.client
	elsewhere := c.caller.Elsewhere
	c.caller.Elsewhere = route.Forward // after MOVED, the client would resolve "$" again, and skip these records
	replies, err := c.server.opts.Store.Do(&c.caller, message.Request{Commands: []args{a}})
	c.caller.Elsewhere = elsewhere
	r := takeReply(replies, err)
	if err == nil && len(r.Items) == 0 {
		return b.execute(cmd, a)
	}
	return r, err
}

// awaitElements runs a blocking command, and counts its reply towards the client's claim.
func (b *blocker) awaitElements(waiting *blocking.Command) (reply, error) {
	c := b.client
	claim := c.server.opts.Admission.Replies.NewClaim() // the command runs on another goroutine
	defer func() {
		c.memory.reservation.Replies().Add(claim.Bytes())
		claim.Release()
	}()
	sender := blocking.Client{
		Client:  route.Client{Database: c.caller.Database, Permissions: c.caller.Permissions, Memory: &claim},
		Conn:    c.conn.counted,
		History: &b.history,
	}

	// The number of waiters has a limit of its own, so their buffers take no memory from other clients.
	c.memory.exempt = input.ReadBuffer
	defer func() { c.memory.exempt = 0 }()
	return b.run(func(ctx context.Context) (reply, error) {
		return c.server.opts.Blocking.Run(ctx, sender, waiting)
	})
}

// run sends the earlier responses, and then calls wait on a goroutine of its own. The context ends
// when the client is gone, or the server stops.
func (b *blocker) run(wait func(context.Context) (reply, error)) (reply, error) {
	c := b.client
	start := c.activity.takeStart()
	c.features.drainPipeline()
	c.out.flush()
	if c.out.broken {
		return reply{}, errBroken
	}
	c.activity.noteBlocked(start)
	c.memory.reservation.ReleasePool() // the wait may take hours

	ctx, cancel := context.WithCancel(c.caller.Context)
	defer cancel()
	done := make(chan response, 1)
	go b.runInBackground(ctx, wait, done)
	result := b.awaitResult(done, cancel)

	abandoned := ctx.Err() != nil && result.reply.Kind == message.NilArray
	if abandoned || result.err == blocking.ErrStopping { //nolint:errorlint // errors.Is would only compare the codes
		c.quit = true // a client that is still there connects to another node
		return reply{}, errResponded
	}
	if size := message.Size(result.reply); size > input.LargeCommand {
		c.memory.reservation.HoldResponse(size) // the elements are taken, so the client must not be closed to make room for them
	}
	return result.reply, result.err
}

// runInBackground sends the result of wait to done, and wakes the connection.
func (b *blocker) runInBackground(ctx context.Context, wait func(context.Context) (reply, error), done chan<- response) {
	c := b.client
	var result response
	defer func() {
		if value := recover(); value != nil {
			result.err = c.server.opts.Recovered(value)
		}
		done <- result
		c.conn.interrupt()
		c.caller.Task.Wake()
	}()
	result.reply, result.err = wait(ctx)
}

// awaitResult returns the result. It calls cancel when the connection ends, and sends pushes meanwhile.
func (b *blocker) awaitResult(done <-chan response, cancel func()) response {
	c := b.client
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
		c.features.betweenCommands()
		c.out.flush()
		if !connected || c.out.broken || c.quit || c.conn.stopping.Load() {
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
