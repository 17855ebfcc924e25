package route

import (
	"github.com/skshohagmiah/clusterkit/internal/base/memory"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Quota returns the quota from which callers take their [Caller.Memory].
func (rt *Router) Quota() *memory.Quota { return rt.quota }

// claim returns the claim towards which the call counts. It is nil for a large request and its steps,
// which the turns limit instead.
func (c *call) claim() *memory.Claim {
	if c.isLarge() || c.step != nil && c.step.Large {
		return nil
	}
	if c.step != nil && c.step.Kind == txn.Pages && c.router.cluster.Map().Protocol < protocol.LargePageSteps {
		return nil // it may belong to a large request
	}
	return c.caller.Memory
}

// claimForSteps gives a caller a separate claim while it coordinates a request. That counts the values which
// the steps fetch, and which do not outlive the request. release restores the caller's own claim.
func (rt *Router) claimForSteps(caller *Caller) (release func()) {
	own := caller.Memory
	steps := new(rt.quota.NewClaim())
	caller.Memory = steps
	return func() {
		steps.Release()
		caller.Memory = own
	}
}

// claimReceived counts the replies that another node has sent. If the quota has no room for those of a
// read, it returns [command.ErrOverQuota]. The call then drops them, and the read is retried as a large
// request.
func (c *call) claimReceived(replies []message.Reply) error {
	claim := c.claim()
	bytes := message.Size(replies...)
	if claim.TryAdd(bytes) {
		return nil
	}
	if bytes > memory.FreeBytes && c.mayDropReplies() {
		return command.ErrOverQuota
	}
	claim.Add(bytes)
	return nil
}

// mayDropReplies reports whether the call has only read, and a large request can take its place.
func (c *call) mayDropReplies() bool {
	if c.router.cluster.Map().Protocol < protocol.LargeRequests {
		return false
	}
	if c.step != nil {
		return c.step.Kind == txn.Read || c.step.Kind.FetchesPages()
	}
	// Once the primary has reported the size of the replies, later requests of the pipeline may have started.
	isPlaced := c.remote.size > 0
	return !c.plan.Writes && !isPlaced && c.couldGrow()
}

// congestedBytes is how many bytes of other responses must have arrived to explain the timeout of a read.
const congestedBytes = 1 << 20

// isCongested reports whether a read has timed out behind long responses on its connection. Retries would only
// add to those, so the read goes through the admission of large requests instead.
func (c *call) isCongested() bool {
	arrived := c.remote.conn.LargeBytes() - c.remote.largeBytes
	return arrived >= congestedBytes && c.claim() != nil && c.mayDropReplies()
}
