package route

import (
	"cmp"
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// Elsewhere says what happens to a request whose primary is another node.
type Elsewhere int

// The choices. The last two return [api.ErrNotPrimary].
const (
	// Forward sends the request to the primary.
	Forward Elsewhere = iota
	// Refuse names the primary.
	Refuse
	// Redirect is like Refuse, but waits until that primary is alive.
	Redirect
)

// Caller is the sender of requests. Only its task uses it, and may change the exported fields
// between requests.
type Caller struct {
	Context context.Context
	Task    *task.Task
	// Timeout limits each request. 0 leaves that to the context and to the limits of the node.
	Timeout   time.Duration
	Elsewhere Elsewhere
	// Forwarded is set if the caller is another node, which counts the request for its client.
	Forwarded bool
	// NeedsPermit is set if the caller's writes must not commit after a revocation: see [message.Permit].
	NeedsPermit bool
	// Rights are nil if the caller may do everything.
	Rights command.Rights
	// Database is the database of the requests that name none.
	Database int
	// Answered is when the last request ended. It spares the caller a reading of the clock.
	Answered time.Time

	// call is the memory for [Router.Do].
	call call
	// streams have carried pipelined requests since the last [Router.EndPipeline].
	streams []*binaryconn.Conn
	// localWrites are the pipelined writes on this node that may not be committed, oldest first.
	localWrites []*call
	outage      outage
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

// sleep waits for the next event. It returns false at once if the time is up.
func (c *Caller) sleep(deadline time.Time) bool { return c.Task.Await(c.Context, deadline) }
