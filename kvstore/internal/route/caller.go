package route

import (
	"cmp"
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Elsewhere says what happens to a request whose primary is another node.
type Elsewhere int

const (
	// Forward sends the request to the primary.
	Forward Elsewhere = iota
	// Reject returns [api.ErrNotPrimary], which names the primary. It is for a request that another node
	// has forwarded, so that no request travels in a circle.
	Reject
	// Redirect is for a Redis Cluster client, which gets MOVED. It is like Reject, but if the primary is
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
	Timeout   time.Duration
	Elsewhere Elsewhere
	// Permissions are nil if the caller may do everything.
	Permissions command.Permissions
	// Database is the database of the requests that name none.
	Database int
	// Memory, if set, is the caller's claim on [Router.Quota]. The router adds the replies to it, and the
	// caller releases it when it has sent them.
	Memory *admission.Claim
	// Scratch, if set, is memory for the replies of a read that this node's replicas serve. The caller releases
	// it when it no longer uses them.
	Scratch *message.Scratch
	// RespondedAt is when the last request ended. The router sets it, so that a caller that measures its
	// requests need not read the clock again.
	RespondedAt time.Time
	// Forwarded is set if the caller is another node, which sends steps of transactions or the requests of
	// its own clients. That node counts them as reads, so this one does not.
	Forwarded bool
	// Relayed is set if the caller decides whether to retry with higher limits or more time, as the router of
	// another node does. This router then only returns the error.
	Relayed bool
	// request is the memory for [Router.Do].
	request request

	// A plain SET or GET needs none of the following fields.

	// ReadsFollowers is set for a Redis Cluster client that has sent READONLY. A node with an in-sync replica
	// then serves its reads, or forwards them, and does not redirect them.
	ReadsFollowers bool
	// NeedsPermit is set if the caller has work to do after the commit of its writes, such as publishing
	// a message. They then carry a [message.Permit], so that they cannot commit after it has given up.
	NeedsPermit bool
	// ReportsRejections is set if not every rejection reaches the client, because the caller retries some
	// requests in another form. It then calls [Router.ReportRejection] itself, and the router does not.
	ReportsRejections bool

	// Patient lets a large request take [txn.LargeTimeout] in place of Timeout. The same applies to a request
	// that waits for its keys. A caller without a Timeout is always patient.
	Patient bool
	// BeforeLarge, if set, is called before a request runs as a large one, and may wait. The caller can reserve
	// memory for a large response. An error ends the request, and the wait does not count towards its time.
	BeforeLarge func() error
	// Grown is set by the router if the last request has run as a large one. A caller that sends the
	// request again can then mark it as [message.Request.Large] at once.
	Grown bool
	// Delayed is set by the router if a request has got more time, because it has waited for the keys of a
	// large one. The router never clears it.
	Delayed bool

	// These belong to the caller's pipelines.
	order         pipelineOrder
	outage        outage
	pipelineOfOne pipelineOfOne
}

// newRequest returns an open request in the caller's memory, which replaces the previous one.
func (c *Caller) newRequest(rt *Router) *request {
	c.request = request{}
	c.request.open(rt, c, c.Timeout)
	return &c.request
}

// permissionsFor returns the permissions with which a request runs. Another router may do everything, so it
// sends the key prefixes that its client may use if it could not check all keys itself.
func (c *Caller) permissionsFor(m *message.Request) command.Permissions {
	if m.Prefixes != nil && c.Relayed {
		return command.PrefixPermissions(m.Prefixes)
	}
	return c.Permissions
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

// sleep waits until something wakes the caller's task, such as a response or a commit, or until the
// deadline. It returns false at once if the deadline has passed or the context has ended.
func (c *Caller) sleep(deadline time.Time) bool { return c.Task.Await(c.Context, deadline) }
