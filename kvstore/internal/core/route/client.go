package route

import "context"

// NewCaller returns a caller for a client that sends Redis commands. Its task must be closed.
func (c Client) NewCaller(ctx context.Context) *Caller {
	caller := c.caller(ctx)
	// Nodes forward such commands only on streams. So this is no node, even with NoForward, and the
	// router must check that the cluster has the commands.
	caller.Forwarded = false
	return caller
}
