package replica

import (
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// pipelineDelay is the longest time that an entry of a pipeline waits for the rest of the pipeline.
const pipelineDelay = 3 * time.Millisecond

// outbox collects what requests have appended, so that all of a round shares one write of the log
// and one frame to each peer.
type outbox struct {
	node *Node

	mu sync.Mutex
	// due is sent at the end of the round. pipelined is sent with it, or by the timer.
	due, pipelined engine.Outbox
	timer          *time.Timer
	// lastTransaction is that of the last step in due.
	lastTransaction txn.ID
}

// add takes over what a job has appended.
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

// addDue counts the steps of a transaction as one client. The log would otherwise take them for a
// crowd, and wait for more.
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

// FlushPipelines writes and sends the entries of pipelined requests at the end of the round.
func (n *Node) FlushPipelines(t *task.Task) { t.Defer(&n.outbox) }

// Flush implements [task.Flusher].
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
