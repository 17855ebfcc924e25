package peer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// suspectAfter is the silence after which a connection takes no new calls. The kernel of a node
// that hangs would accept them, and leave their outcome unknown.
const suspectAfter = 4 * heartbeatEvery

var (
	errClosed = errors.New("the connection is closed")
	errSilent = errors.New("the node does not answer")
)

// reply is what a handler has written.
type reply struct {
	status int
	body   []byte
}

func (a reply) succeeded() bool { return a.status/100 == 2 }

// sharedConn is the caller's end of a connection.
type sharedConn struct {
	link *link

	mu sync.Mutex
	// calls are those without an answer. The map is nil once the connection takes no more.
	calls  map[uint64]*pendingCall
	lastID uint64
	// used is when a call last ended.
	used time.Time
}

type pendingCall struct {
	answer         chan reply
	onAcknowledged func()
}

func newSharedConn(l *link) *sharedConn {
	return &sharedConn{link: l, calls: map[uint64]*pendingCall{}, used: time.Now()}
}

// call sends a question, and waits for the answer. After an error, sent reports whether the other node
// may have received the question.
func (c *sharedConn) call(ctx context.Context, path string, question []byte, o WaitOptions) (a reply, sent bool, err error) {
	pending := &pendingCall{answer: make(chan reply, 1), onAcknowledged: o.OnAcknowledged}
	id, err := c.begin(pending)
	if err != nil {
		return reply{}, false, err
	}
	defer c.end(id)
	c.link.queue(frame{kind: kindCall, id: id, number: uint16(len(path)), body: append([]byte(path), question...)})
	if !o.Deferred {
		c.link.flush()
	}

	withdrawn := o.Withdrawn
	for {
		select {
		case a, answered := <-pending.answer:
			if !answered {
				return reply{}, true, errClosed
			}
			return a, true, nil
		case <-withdrawn:
			withdrawn = nil
			c.link.queue(frame{kind: kindCancel, id: id})
			if o.DefersWithdrawal == nil || !o.DefersWithdrawal() {
				c.link.flush()
			}
		case <-ctx.Done():
			c.link.queue(frame{kind: kindCancel, id: id})
			c.link.flush()
			return reply{}, true, ctx.Err()
		}
	}
}

// begin returns the ID for a new call.
func (c *sharedConn) begin(pending *pendingCall) (uint64, error) {
	if c.link.silence() > suspectAfter {
		return 0, errSilent
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.calls == nil {
		return 0, errClosed
	}
	c.lastID++
	c.calls[c.lastID] = pending
	return c.lastID, nil
}

func (c *sharedConn) end(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.calls, id)
	c.used = time.Now()
}

// isOpen reports whether the connection takes calls.
func (c *sharedConn) isOpen() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.calls != nil
}

// retireIfIdle reports whether the connection has had no calls for a while. It then takes no more.
func (c *sharedConn) retireIfIdle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.calls) == 0 && time.Since(c.used) > idleTimeout {
		c.calls = nil
	}
	return c.calls == nil
}

// run serves the connection until it is closed, and then ends the calls that have no answer.
func (c *sharedConn) run() {
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() { c.link.write(c.retireIfIdle) })
	defer c.link.close()
	defer c.failCalls()
	for {
		f, err := c.link.receive()
		if err != nil || c.deliver(f) != nil {
			return
		}
	}
}

// deliver passes a frame to its call, unless that has ended.
func (c *sharedConn) deliver(f frame) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	pending := c.calls[f.id]
	switch f.kind {
	case kindHeartbeat:
	case kindAcknowledgement:
		if pending != nil && pending.onAcknowledged != nil {
			pending.onAcknowledged()
		}
	case kindAnswer:
		a := reply{status: int(f.number), body: f.body}
		if pending != nil {
			delete(c.calls, f.id)
			pending.answer <- a
		}
		if a.succeeded() {
			c.link.flush()
		}
	default:
		return fmt.Errorf("a frame has the unknown kind %d", f.kind)
	}
	return nil
}

func (c *sharedConn) failCalls() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, pending := range c.calls {
		close(pending.answer)
	}
	c.calls = nil
}
