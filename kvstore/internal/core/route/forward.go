package route

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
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

// forwarded is an attempt to execute a request on another node.
type forwarded struct {
	call     *binaryconn.Call
	conn     *binaryconn.Conn
	deadline time.Time
	// deposedAt is when the call has noticed that the node is no longer the primary, or zero.
	deposedAt time.Time
	// commands is the number of replies to expect. size is how many bytes of memory they will take. The
	// primary reports that for a pipelined request, ahead of the replies: see [call.awaitPlace].
	commands, size int
	// largeBytes is [binaryconn.Conn.LargeBytes] at the time of sending.
	largeBytes int64
}

// forward passes the request to the connection to its primary, and does not wait for the answer. The
// connection writes when all tasks that are ready have run, so that many requests share a system call.
func (c *call) forward() error {
	c.awaitLocalWrites()
	request := c.request.Request
	if c.step != nil {
		request = c.step.Message()
	}
	now := time.Now()
	remote := forwarded{call: new(binaryconn.Call), deadline: c.deadline, commands: len(request.Commands)}
	if limit := now.Add(readTimeout); c.isQuick() && limit.Before(remote.deadline) {
		remote.deadline = limit
	}

	conn, err := c.connections().Get(c.route.Primary.IP)
	if err != nil {
		return &peer.NotExecuted{Cause: err}
	}
	options := binaryconn.Options{Timeout: remote.deadline.Sub(now), NoForward: true, Pipelined: c.pipelined}
	if c.claim() != nil {
		options.Quota = c.router.quota
		options.MayDrop = c.mayDropReplies()
	}
	if err := conn.Send(remote.call, request, options, c.caller.Task); err != nil {
		return &peer.NotExecuted{Cause: err}
	}

	c.state = runningRemotely
	c.leftNode = true
	c.remote = remote
	c.remote.conn = conn
	c.remote.largeBytes = conn.LargeBytes()
	if c.pipelined && !slices.Contains(c.caller.conns, conn) {
		c.caller.conns = append(c.caller.conns, conn)
	}
	c.caller.Task.Defer(conn)
	return nil
}

// isQuick reports whether a healthy primary answers the request at once, as it does a small read. Such a
// request is repeated if it takes longer than [readTimeout], because the node has probably stalled.
func (c *call) isQuick() bool {
	if len(c.plan.Keys) > replica.ManyKeys || c.step != nil && c.step.Large {
		return false
	}
	if c.step != nil {
		return !c.step.Kind.Waits() && c.step.Kind != txn.Prefetch
	}
	return !c.plan.Writes && !c.coordinated
}

// sleep waits until the primary sends something about a forwarded request. It returns false if the time
// is up, or if the primary has been replaced and no response is expected any more.
func (c *call) sleep() bool {
	return !c.abandonsOldPrimary() && c.caller.sleep(c.remote.deadline)
}

// awaitPlace waits until the primary reports that it has appended a pipelined request to its log. That
// report comes before the commit, and lets the next request of the [Pipeline] start. awaitPlace returns
// false if the answer comes first, or if the time is up.
func (c *call) awaitPlace() bool {
	for !c.remote.call.Done() {
		if size, placed := c.remote.call.Placed(); placed {
			c.remote.size = size
			return true
		}
		if !c.sleep() {
			break
		}
	}
	return false
}

// receive waits for the answer of the primary.
func (c *call) receive() ([]message.Reply, error) {
	replies, err := c.awaitAnswer()
	switch {
	case err == nil:
		if err := c.claimReceived(replies); err != nil {
			c.remote = forwarded{} // frees the replies
			return nil, err
		}
		return replies, nil
	case errors.Is(err, binaryconn.ErrDropped), errors.Is(err, binaryconn.ErrLost) && c.isCongested():
		return nil, command.ErrOverQuota
	case errors.Is(err, binaryconn.ErrLost):
		mayHaveWritten := c.plan.Writes && c.step == nil // a step can be repeated
		return nil, errNoAnswer(c.route.Primary.IP, mayHaveWritten)
	default:
		return nil, refusal(err)
	}
}

func (c *call) awaitAnswer() ([]message.Reply, error) {
	sent := c.remote.call
	for !sent.Done() {
		if !c.sleep() && !sent.Done() {
			sent.Abandon()
			return nil, binaryconn.ErrLost
		}
	}
	return sent.Answer(c.remote.commands)
}

// errNoAnswer returns the error for a request that may have reached the primary.
func errNoAnswer(addr string, writes bool) error {
	if writes {
		return api.Errorf(api.CodeOutcomeUnknown, "the primary at %s did not answer; the write may or may not have been executed", addr)
	}
	return &peer.NotExecuted{Cause: fmt.Errorf("the primary at %s did not answer", addr)}
}

// refusal converts the error in the answer of another node. If that node was not the primary or was
// unavailable, it has executed nothing. The result is then [peer.NotExecuted], so the call tries again.
func refusal(err error) error {
	if txn.IsBehindLarge(err) {
		return err // it must reach the client's node as it is
	}
	if errors.Is(err, api.ErrNotPrimary) || errors.Is(err, api.ErrUnavailable) {
		return &peer.NotExecuted{Cause: err}
	}
	return err
}
