package route

import (
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
)

// startLocally gives the request its place in the log of a replica whose primary is this node: see
// [primary.Attempt.Begin]. [call.await] then waits for the commit.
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
	if c.step != nil {
		job.Plan = &c.step.Plan
		// The coordinator converts dates such as that of EXPIREAT with the time of day of the key's primary.
		// Release 0.2.0 cannot read it in the answer.
		if len(job.Plan.Keys) > 0 && c.router.cluster.Map().Protocol >= protocol.Groups {
			c.step.DayOffset = new(c.router.replicas.Clock().DayOffset())
		}
		job.Replies = nil // clients read the replies after the memory of this call was used again
	}
	if err := c.local.Start(r, job); err != nil {
		return err
	}
	c.state = runningLocally
	return nil
}
