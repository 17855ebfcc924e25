package route

import "slices"

// The writes of a pipeline must survive a crash of this node in their order. Say that a client sends
// "SET data 1" and "SET ready 1", and that this node leads only the first key. If it forwarded the
// second write and then crashed, the first one could be lost while the second one stays. So a write
// leaves this node only when other replicas have received the earlier writes that ran here.

// awaitLocalWrites waits until the caller's pipelined writes on this node survive its crash. It does
// nothing for a call that only reads.
func (c *call) awaitLocalWrites() {
	if !c.plan.Writes {
		return
	}
	caller := c.caller
	for {
		caller.localWrites = slices.DeleteFunc(caller.localWrites, (*call).survivesCrash)
		if len(caller.localWrites) == 0 {
			return
		}
		oldest := caller.localWrites[0]
		c.router.engine.SendEntries()
		if len(oldest.route.Partition.InSync) < 2 { // no other replica can receive it, so it needs the disk
			c.router.replicas.FlushPipelines(caller.Task)
		}
		if !caller.sleep(oldest.local.Deadline()) {
			for _, earlier := range caller.localWrites {
				earlier.await()
			}
		}
	}
}

// survivesCrash reports whether a write on this node has ended, or is in the memory of other replicas.
func (c *call) survivesCrash() bool { return c.state == idle || c.local.Received() }
