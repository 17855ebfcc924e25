package route

import (
	"context"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// Client describes a sender that has a goroutine for each request, and so needs no [Caller]. The
// zero value is the node itself: it has all rights, and uses database 0.
type Client struct {
	Database int
	// NoForward returns an error instead of forwarding the request to another node.
	NoForward bool
	// Rights are nil if the client may do everything.
	Rights command.Rights
}

// callers has unused callers. A caller is large, because it contains the memory for its call.
var callers = sync.Pool{New: func() any { return new(Caller) }}

// caller returns the caller for one request. Its task must be closed.
func (c Client) caller(ctx context.Context) *Caller {
	caller, _ := callers.Get().(*Caller)
	*caller = Caller{Context: ctx, Task: task.New(), Rights: c.Rights, Database: c.Database}
	if c.NoForward {
		caller.Elsewhere = Refuse
		caller.Forwarded = true
	}
	return caller
}

// recycle lets another [Client] use the caller. Its replies are then invalid.
func (c *Caller) recycle() {
	*c = Caller{}
	callers.Put(c)
}

// NewCaller returns a caller for a client that sends Redis commands. Its task must be closed.
func (c Client) NewCaller(ctx context.Context) *Caller {
	caller := c.caller(ctx)
	// Nodes forward such commands only on streams. So this is no node, even with NoForward, and the
	// router must check that the cluster has the commands.
	caller.Forwarded = false
	return caller
}
