package route

import (
	"context"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// Client describes a sender that has a goroutine for each request, as a handler of HTTP does. It gets
// a [Caller] for each request. The zero value is the node itself: it has all permissions, and uses database 0.
type Client struct {
	Database int
	// NoForward returns an error instead of forwarding the request to another node.
	NoForward bool
	// Permissions are nil if the client may do everything.
	Permissions command.Permissions
	// BeforeLarge is [Caller.BeforeLarge].
	BeforeLarge func() error
	// Memory is [Caller.Memory].
	Memory *admission.Claim
	// Reservation, if set, takes over the client's slots in the write window.
	Reservation *admission.Reservation
}

// callers has unused callers. A caller is large, because it contains the memory for its request.
var callers = sync.Pool{New: func() any { return new(Caller) }}

// NewCaller returns a caller for the client's requests. Its task must be closed, and has the trace of the context.
func (c Client) NewCaller(ctx context.Context) *Caller {
	caller, _ := callers.Get().(*Caller)
	*caller = Caller{Context: ctx, Task: task.New(), Permissions: c.Permissions, Database: c.Database, BeforeLarge: c.BeforeLarge, Memory: c.Memory}
	caller.Task.Trace = trace.From(ctx)
	if c.NoForward {
		caller.Elsewhere = Reject
	}
	return caller
}

// Recycle lets another [Client] use the memory of the caller. Its replies are then invalid.
func (c *Caller) Recycle() {
	*c = Caller{}
	callers.Put(c)
}
