package replica

import (
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// pipelineDelay is the longest time that an entry of a pipeline waits for the rest of the pipeline.
const pipelineDelay = 25 * time.Millisecond

// outbox collects what requests have appended, so that all of a round shares one write of the log
// and one frame to each peer.
type outbox struct {
	node *Node

	mu sync.Mutex
	// due is sent at the end of the round. pipelined is sent with it, or by the timer.
	due, pipelined engine.Outbox
	timer          *time.Timer
}

// add takes over the content of o.
func (b *outbox) add(t *task.Task, o *engine.Outbox, pipelined bool) {
	b.mu.Lock()
	if !pipelined {
		b.due.Join(o)
		b.mu.Unlock()
		t.Defer(b)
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
