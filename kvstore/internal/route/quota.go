package route

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The quota limits the memory for values and replies that requests hold at one time. It is the node's
// backpressure against many long responses: a read that does not fit fails with [command.ErrOverQuota], and
// its retry waits for admission.

// Quota returns the quota from which callers take their [Caller.Memory].
func (rt *Router) Quota() *admission.Quota { return rt.admission.Replies }

// claimReceived counts the replies that another node has sent, and returns them. If they exceed the quota
// and the RPC is droppable, it returns [command.ErrOverQuota] instead.
func (c *call) claimReceived(replies []message.Reply) ([]message.Reply, error) {
	bytes := message.Size(replies...)
	if c.memory.TryAdd(bytes) {
		return replies, nil
	}
	if bytes > admission.FreeBytes && c.remote.droppable {
		c.remote = rpc{} // frees the replies
		return nil, command.ErrOverQuota
	}
	c.memory.Add(bytes)
	return replies, nil
}

// congestedBytes is how many bytes of other responses must have arrived to explain the timeout of a read.
const congestedBytes = 1 << 20

// isCongested reports whether a read has timed out behind long responses on its connection. Immediate
// retries would only add to those, so the read is treated as if it had exceeded the quota.
func (c *call) isCongested() bool {
	arrived := c.remote.conn.LargeBytes() - c.remote.receivedBefore
	return arrived >= congestedBytes && c.memory != nil && c.remote.droppable
}

// claimForSteps gives a caller a separate claim while it coordinates a request. That counts the values which
// the steps fetch, and which do not outlive the request. release restores the caller's own claim.
func (rt *Router) claimForSteps(caller *Caller) (release func()) {
	own := caller.Memory
	steps := new(rt.Quota().NewClaim())
	caller.Memory = steps
	return func() {
		steps.Release()
		caller.Memory = own
	}
}
