package replica

import (
	"sync"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// outbox gathers the entries that requests have appended in memory, for a group commit. Each request
// notes here that it has appended, and [outbox.Flush] then calls [engine.Node.Flush] once for all
// of them.
//
// Requests run in rounds (see package task), and the flush comes at the end of a round. So if 50
// clients each send a SET in one round, their entries share one fsync of the write-ahead log (WAL), and
// one message to each other node.
type outbox struct {
	node *Node

	mu sync.Mutex
	// due has the entries that are flushed at the end of the current round.
	due engine.Outbox
	// held has the entries of pipelines with more commands to come.
	held heldEntries
	// lastTransaction is the transaction whose step was last added to due: see [outbox.addStep].
	lastTransaction txn.ID
}

// add schedules the flush of the entries that a job has appended.
func (b *outbox) add(job *Job, appended *engine.Outbox) {
	switch {
	case job.Pipelined:
		b.hold(appended)
		return
	case job.Step != nil:
		b.addStep(job.Step, appended)
	default:
		b.mu.Lock()
		b.due.Join(appended)
		b.mu.Unlock()
	}
	job.Task.Defer(b)
}

// Flush has the engine write all appended entries to this node's WAL, and send them to the other
// replicas. It does not wait for the commit. It implements [task.Flusher].
func (b *outbox) Flush() {
	var all engine.Outbox
	b.mu.Lock()
	all.Join(&b.due)
	if b.held.entries != (engine.Outbox{}) {
		b.held.releaseTo(&all)
	}
	b.mu.Unlock()

	defer b.node.stopOnPanic()
	b.node.engine.Flush(&all)
}
