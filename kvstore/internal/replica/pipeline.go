package replica

import (
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// This file lets the router start the next request of a client's pipeline before the previous one is
// committed, and still keep their order.

// pipelineBarrier implements [execute.Barrier] for a job with [Job.Follows].
type pipelineBarrier struct {
	// log is that of the job's partition, and earlier the write in another partition that it follows.
	log     *engine.Replica
	earlier engine.Appended
}

func (b *pipelineBarrier) Insert(epoch uint64) { b.log.CommitAfter(epoch, b.earlier) }

// orderAfter makes the request take effect only when an entry of another partition is committed.
func (a *Attempt) orderAfter(earlier engine.Appended) {
	a.barrier = pipelineBarrier{log: a.env.Replica.Replica, earlier: earlier}
	a.Barrier = &a.barrier
}

// Entry returns the log entry whose commit the request waits for.
func (a *Attempt) Entry() engine.Appended {
	return engine.Appended{Replica: a.env.Replica.Replica, Position: partition.Position{Epoch: a.Epoch(), LSN: a.Result().After}}
}

// Received reports whether the request's entry would survive a crash of this node, because the
// other in-sync replicas have it in memory. That is so earlier than the commit, which also needs
// their disks. It returns true as well if the wait for the commit is over. After false, the
// request's task is woken when the result changes.
func (a *Attempt) Received() bool {
	if a.CommitDecided() {
		return true
	}
	return a.env.Received(a.Epoch(), a.Result().After, a.env.task.Wake)
}

// Sleep waits like the write procedure does, for example until [Attempt.Received] may have changed.
func (a *Attempt) Sleep() bool { return a.env.Sleep() }

// pipelineDelay is the longest time that a write in a client's pipeline is held back from the disk,
// while it waits for the remaining commands of that pipeline.
const pipelineDelay = 3 * time.Millisecond

// heldEntries are the log entries of [Job.Pipelined] requests. They start no flush of the [outbox], but
// join the next one. timer starts one after [pipelineDelay] if nothing else does.
type heldEntries struct {
	entries engine.Outbox
	timer   *time.Timer
}

// releaseTo moves the entries to a flush. There must be some, and the caller holds the outbox's mutex.
func (h *heldEntries) releaseTo(flush *engine.Outbox) {
	h.timer.Stop()
	flush.JoinSame(&h.entries)
}

// hold adds the entries of a pipelined request to the [heldEntries].
func (b *outbox) hold(appended *engine.Outbox) {
	b.mu.Lock()
	defer b.mu.Unlock()
	held := &b.held
	if held.timer == nil {
		held.timer = time.AfterFunc(pipelineDelay, b.Flush)
	} else if held.entries == (engine.Outbox{}) {
		held.timer.Reset(pipelineDelay)
	}
	held.entries.JoinSame(appended)
}

// FlushPipelines releases the log entries that were held back for pipelines, see [Job.Pipelined].
// The caller calls it after the last command of a pipeline. The entries are written and sent at the
// end of the round, when t and the other ready tasks on its goroutine have run: see package task.
func (n *Node) FlushPipelines(t *task.Task) { t.Defer(&n.outbox) }
