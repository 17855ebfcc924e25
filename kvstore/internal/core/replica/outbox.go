package replica

import (
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// pipelineDelay is the longest time that a write in a client's pipeline is held back from the disk,
// while it waits for the remaining commands of that pipeline.
const pipelineDelay = 3 * time.Millisecond

// outbox is the step between appending an entry in memory and writing it to the disks. Each request
// notes here that it has appended, and [outbox.Flush] then calls [engine.Node.Flush] once for all
// of them.
//
// Requests run in rounds (see package task), and the flush comes at the end of a round. So if 50
// clients each send a SET in one round, their entries share one write of the log, and one message
// to each other node.
type outbox struct {
	node *Node

	mu sync.Mutex
	// due is the work of ordinary requests, which is flushed at the end of the round. pipelined is
	// that of requests whose client has more commands to come. It goes with the next flush, which
	// timer brings about after [pipelineDelay] at the latest.
	due, pipelined engine.Outbox
	timer          *time.Timer
	// lastTransaction is the transaction whose step was last added to due. See [outbox.addDue].
	lastTransaction txn.ID
}

// add takes over the entries that a job has appended, which o records, and plans their flush: at
// the end of the job's round or, for a pipelined job, after [pipelineDelay] at the latest.
func (b *outbox) add(job *Job, o *engine.Outbox) {
	b.mu.Lock()
	if !job.Pipelined {
		b.addDue(job.Step, o)
		b.mu.Unlock()
		job.Task.Defer(b)
		return
	}
	defer b.mu.Unlock()
	if b.timer == nil {
		b.timer = time.AfterFunc(pipelineDelay, b.Flush)
	} else if b.pipelined == (engine.Outbox{}) {
		b.timer.Reset(pipelineDelay)
	}
	b.pipelined.JoinSame(o)
}

// addDue adds o to the work for the end of the round. The engine counts the clients that are
// writing. If they are many, it delays the write to the disk, to gather a larger batch. A
// transaction appends in several partitions, and would look like many clients and be delayed for
// nothing. So its steps count as one client.
func (b *outbox) addDue(step *txn.Step, o *engine.Outbox) {
	if step != nil && step.Transaction() == b.lastTransaction {
		b.due.JoinSame(o)
		return
	}
	b.due.Join(o)
	if step != nil {
		b.lastTransaction = step.Transaction()
	}
}

// FlushPipelines ends the holding back of pipelined writes, see [Job.Pipelined]. The caller calls
// it after the last command of a pipeline. The entries are written and sent when the task's round
// ends.
func (n *Node) FlushPipelines(t *task.Task) { t.Defer(&n.outbox) }

// Flush has the engine write all appended entries to this node's log, and send them to the other
// replicas. It does not wait for the commit. It implements [task.Flusher].
func (b *outbox) Flush() {
	var all engine.Outbox
	b.mu.Lock()
	if b.pipelined != (engine.Outbox{}) {
		b.timer.Stop()
	}
	all.Join(&b.due)
	all.JoinSame(&b.pipelined)
	b.mu.Unlock()

	defer b.node.stopOnPanic()
	b.node.engine.Flush(&all)
}
