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
	// due records the entries that ordinary requests have appended. They are flushed as soon as the
	// requests that are ready to run have run: see [outbox]. pipelined records those of requests
	// whose client has more commands to come. They wait for the next flush, and timer starts one
	// after [pipelineDelay] if nothing else does.
	due, pipelined engine.Outbox
	timer          *time.Timer
	// lastTransaction is the transaction whose step was last added to due. See [outbox.addDue].
	lastTransaction txn.ID
}

// add plans the flush of the entries that a job has appended, which o records. It comes when the
// other tasks that are ready have run too: see [outbox]. A pipelined job asks for no flush, and its
// entries go with the next one, after [pipelineDelay] at the latest.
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

// addDue adds the entries that o records to those for the next [outbox.Flush]. step is nil unless
// they belong to a transaction across partitions.
//
// The engine counts the clients that are writing. If they are many, it delays the write to the
// disk, to gather a larger batch. A transaction appends in several partitions, so it would look
// like many clients, and be delayed for nothing. JoinSame therefore adds its further entries
// without counting another client.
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

// FlushPipelines releases the log entries that were held back for pipelines, see [Job.Pipelined].
// The caller calls it after the last command of a pipeline. The entries are written and sent at the
// end of the round, when t and the other ready tasks on its goroutine have run: see package task.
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
