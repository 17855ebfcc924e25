package route

import (
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
)

// startLocally evaluates the request on a replica whose primary is this node, and appends its writes to
// the log: see [primary.Attempt.Begin]. [call.await] then waits for the commit.
func (c *call) startLocally(r *replica.Replica) error {
	if c.request.Calls {
		c.plan.Host.Methods = c.methods()
		defer func() { c.plan.Host.Methods = nil }() // the next attempt may go to another node
	}
	job := replica.Job{
		Context:   c.caller.Context,
		Deadline:  c.deadline,
		Task:      c.caller.Task,
		Plan:      &c.plan,
		Step:      c.step,
		Pipelined: c.pipelined,
		Replies:   c.oneReply[:0],
	}
	if last := c.lastWrite(); last != nil && last.partition != c.partition && c.step == nil {
		job.Follows = last.local.Entry()
	}
	if c.step != nil {
		job.Plan = &c.step.Plan
		// Values expire by the cluster's clock, which is not the time of day. To convert a date such as that
		// of EXPIREAT, the coordinator needs the difference between the two on the key's primary. So the
		// answer to the step carries it, unless nodes of release 0.2.0 may remain, which cannot read it.
		if len(job.Plan.Keys) > 0 && c.router.cluster.Map().Protocol >= protocol.Groups {
			c.step.DayOffset = new(c.router.replicas.Clock().DayOffset())
		}
		// The replies must not be stored in c.oneReply: the call of a step is reused for other steps,
		// perhaps before the clients have read them.
		job.Replies = nil
	}
	job.Plan.Host.Memory = c.claim()
	if err := c.local.Start(r, job); err != nil {
		return err
	}
	c.state = runningLocally
	return nil
}
