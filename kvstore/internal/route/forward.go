package route

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// forwardTimeout is the default for the timeout of a request. It is longer than a primary waits for a
	// failover and then for a commit, so the primary's own error arrives before the time is up.
	forwardTimeout = engine.RouteTimeout + replica.CommitTimeout + 2*time.Second
	// readTimeout is how long a read waits for one node. After that it is
	// retried, perhaps with another primary.
	readTimeout = time.Second
)

// rpcOptions say how to treat one RPC. A plain write sets only the pool.
type rpcOptions struct {
	// pool has the connections to use.
	pool *binaryconn.Pool
	// idempotent allows a retry if the response is lost. Otherwise the outcome is then unknown.
	idempotent bool
	// quick is set if a healthy primary responds at once. The RPC then times out after [readTimeout],
	// because the node has probably stalled.
	quick bool
	// slow is set if a healthy primary may be silent for seconds: see [call.abandonsOldPrimary].
	slow bool
	// droppable lets this node discard a response for which it has no memory: see [call.claimReceived].
	droppable bool
	// pipelined lets the primary delay its fsync, because more requests follow.
	pipelined bool
}

// rpc is an attempt that was sent to a primary on another node.
type rpc struct {
	rpcOptions
	sent     *binaryconn.Call
	conn     *binaryconn.Conn
	deadline time.Time
	// commands is the number of replies to expect.
	commands int
	// deposedAt is when the call has noticed that the node is no longer the primary, or zero.
	deposedAt time.Time
	// receivedBefore is the connection's traffic at the time of sending: see [call.isCongested].
	receivedBefore int64
}

// send queues a request on the connection to the primary, and does not wait for the response. The
// connection writes when all tasks that are ready have run, so that many requests share a system call.
func (c *call) send(m message.Request, options rpcOptions) error {
	now := time.Now()
	deadline := c.deadline
	if limit := now.Add(readTimeout); options.quick && limit.Before(deadline) {
		deadline = limit
	}
	conn, err := options.pool.Get(c.route.Primary.IP)
	if err != nil {
		return &peer.NotExecuted{Cause: err}
	}
	frame := binaryconn.Options{Timeout: deadline.Sub(now), NoForward: true, Pipelined: options.pipelined}
	if c.caller.Task.Trace != nil {
		frame.ExplainAfter = c.caller.Task.Trace.Detail()
	}
	if c.memory != nil {
		frame.Quota = c.router.Quota()
		frame.MayDrop = options.droppable
	}
	sent := new(binaryconn.Call)
	if err := conn.Send(sent, m, frame, c.caller.Task); err != nil {
		return &peer.NotExecuted{Cause: err}
	}

	c.state = runningRemotely
	c.sentRPC = true
	c.remote = rpc{
		rpcOptions:     options,
		sent:           sent,
		conn:           conn,
		deadline:       deadline,
		commands:       len(m.Commands),
		receivedBefore: conn.LargeBytes(),
	}
	c.caller.Task.Defer(conn)
	return nil
}

// receive waits for the response of the primary.
func (c *call) receive() ([]message.Reply, error) {
	replies, err := c.awaitResponse()
	switch {
	case err == nil:
		return c.claimReceived(replies)
	case errors.Is(err, binaryconn.ErrDropped), errors.Is(err, binaryconn.ErrLost) && c.isCongested():
		return nil, command.ErrOverQuota
	case errors.Is(err, binaryconn.ErrLost):
		return nil, errNoResponse(c.route.Primary.IP, !c.remote.idempotent)
	default:
		return nil, remoteError(err)
	}
}

func (c *call) awaitResponse() ([]message.Reply, error) {
	defer c.traceForward(time.Now())
	sent := c.remote.sent
	for !sent.Done() {
		if !c.awaitPrimary() && !sent.Done() {
			sent.Abandon()
			return nil, binaryconn.ErrLost
		}
	}
	return sent.Response(c.remote.commands)
}

// traceForward records a wait for the primary that ends now, as far as possible with the primary's own causes.
func (c *call) traceForward(began time.Time) {
	forward := trace.Cause{Kind: trace.Forward, Node: c.route.Primary.ID}
	c.caller.Task.Trace.AddExplained(forward, time.Since(began), c.remote.sent.TakeExplanation())
}

// awaitPrimary waits until the primary sends something about the RPC. It returns false if the time
// is up, or if the primary has been replaced and no response is expected any more.
func (c *call) awaitPrimary() bool {
	return !c.abandonsOldPrimary() && c.caller.sleep(c.remote.deadline)
}
