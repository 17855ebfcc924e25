package route

import (
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
)

// startLocally begins the write procedure on a replica of this node.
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
		if len(job.Plan.Keys) > 0 && c.router.cluster.Map().Protocol >= protocol.Groups {
			c.step.DayOffset = new(c.router.replicas.Clock().DayOffset())
		}
		job.Replies = nil // the replies of a transaction outlive the calls for its steps
	}
	if err := c.local.Start(r, job); err != nil {
		return err
	}
	c.state = runningLocally
	return nil
}
