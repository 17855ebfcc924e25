package route

import (
	"cmp"
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// Elsewhere says what happens to a request whose primary is another node.
type Elsewhere int

const (
	// Forward sends the request to the primary.
	Forward Elsewhere = iota
	// Refuse returns [api.ErrNotPrimary], which names the primary. It is for a request that another node
	// has forwarded, so that no request travels in a circle.
	Refuse
	// Redirect is for a Redis Cluster client, which gets MOVED. It is like Refuse, but if the primary is
	// down, it waits for a failover and names the new one.
	Redirect
)

// Caller is a sender of requests, such as the connection of a Redis client. It says how to treat them,
// and has the memory for them. Only the code that runs on its Task uses it, and may change the exported
// fields between requests.
type Caller struct {
	Context context.Context
	Task    *task.Task
	// Timeout limits each request. 0 leaves that to the context and to the limits of the node.
	Timeout time.Duration
	// Patient lets a large request take [txn.LargeTimeout] in place of Timeout, and so one that waits for
	// the keys of a large one. A caller without a Timeout is always patient.
	Patient   bool
	Elsewhere Elsewhere
	// ReadsFollowers is set for a Redis Cluster client that has sent READONLY. A node with an in-sync copy
	// then answers its reads, or forwards them, and does not redirect them.
	ReadsFollowers bool
	// Forwarded is set if the caller is another node, which sends steps of transactions or the requests of
	// its own clients. That node reports their latency, so this one does not.
	Forwarded bool
	// Relayed is set if the caller is the router of another node. That one repeats a request as a large
	// one, or gives it more time, so this one only returns the error.
	Relayed bool
	// NeedsPermit is set if the caller has work to do after the commit of its writes, such as publishing
	// a message. They then carry a [message.Permit], so that they cannot commit after it has given up.
	NeedsPermit bool
	// ReportsRefusals is set if not every refusal reaches the client, because the caller repeats some
	// requests in another form. It then calls [Router.Refused] itself, and the router does not.
	ReportsRefusals bool
	// BeforeLarge, if set, is called before a request runs as a large one, and may wait. The caller can make
	// room for a large answer. An error ends the request, and the wait does not count towards its time.
	BeforeLarge func() error
	// Memory, if set, is the caller's claim on [Router.Quota]. The router adds the replies of small requests
	// to it, and the caller releases it when it has sent them.
	Memory *memory.Claim
	// Rights are nil if the caller may do everything.
	Rights command.Rights
	// Database is the database of the requests that name none.
	Database int
	// Answered is when the last request ended. The router sets it, so that a caller that measures its
	// requests need not read the clock again.
	Answered time.Time
	// Grown is set by the router if the last request has run as a large one. A caller that sends the
	// request again can then mark it as [message.Request.Large] at once.
	Grown bool
	// Delayed is set by the router if a request has got more time, because it has waited for the keys of a
	// large one. The router never clears it.
	Delayed bool

	// call is the memory for [Router.Do].
	call call
	// pipelineOfOne is the memory for [PlaceOne].
	pipelineOfOne pipelineOfOne
	// conns are the connections to other nodes that have carried requests of a [Pipeline] since the last
	// [Router.EndPipeline].
	conns []*binaryconn.Conn
	// localWrites are the pipelined writes on this node that may not be committed, oldest first.
	localWrites []*call
	// outage is the primary for which a pipeline has last waited in vain.
	outage outage
	// prefetchedAt is when the last [txn.Prefetch] has ended, after which the commands run again.
	prefetchedAt time.Time
}

// deadline returns the time at which a request that begins at start gives up: after the timeout, or
// when the caller's context ends. A timeout of 0 stands for [forwardTimeout].
func (c *Caller) deadline(start time.Time, timeout time.Duration) time.Time {
	deadline := start.Add(cmp.Or(timeout, forwardTimeout))
	if limit, ok := c.Context.Deadline(); ok && limit.Before(deadline) {
		return limit
	}
	return deadline
}

// longDeadline is like [Caller.deadline] for a large request, and for one that waits for a large one.
func (c *Caller) longDeadline(start time.Time) time.Time {
	if c.Patient || c.Timeout == 0 {
		return c.deadline(start, txn.LargeTimeout)
	}
	return c.deadline(start, c.Timeout)
}

// sleep waits until something wakes the caller's task, such as an answer or a commit, or until the
// deadline. It returns false at once if the deadline has passed or the context has ended.
func (c *Caller) sleep(deadline time.Time) bool { return c.Task.Await(c.Context, deadline) }
