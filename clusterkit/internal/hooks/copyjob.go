package hooks

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/spawned"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// copyJob is one copy that the hooks of this node are called for. The lock of the
// runner guards the fields that change.
type copyJob struct {
	partition   int
	partitionID string
	member      topology.Member
	// initial is true if the partition starts empty. The copy is then in sync already,
	// and there is nothing to copy.
	initial bool
	reason  string
	// version is that of the first map with this copy.
	version uint64
	// ctx is the context of the hooks.
	ctx context.Context
	end context.CancelFunc

	// hasTurn is set when all earlier hooks of the partition have returned.
	hasTurn bool

	phase Phase
	since time.Time
	calls int
	err   error
	// sourceCopy is the copy on the source of the last call.
	sourceCopy topology.Member
	// call is set while plain hooks make this copy on this node.
	call *plainCall
	// awaited is set while the hooks have returned and this goroutine of theirs still works.
	awaited      spawned.Goroutine
	awaitedSince time.Time
	// unexplained has the orphans of calls that were ambiguous. Only the partition's goroutine changes it.
	unexplained spawned.Unexplained
}

// Phase is the progress of the hooks with a copy.
type Phase string

const (
	// PhaseQueued: waiting for earlier copies of the partition, or for a source.
	PhaseQueued Phase = "queued"
	// PhaseRunning: a hook has not returned yet.
	PhaseRunning Phase = "running"
	// PhaseFailed: waiting for the next call of the hooks.
	PhaseFailed Phase = "failed"
	// PhaseReturned: waiting for the acknowledgement.
	PhaseReturned Phase = "returned"
)

// due reports whether the copy still has to be made.
func (j *copyJob) due(p *topology.Partition) bool {
	return p.IsMember(j.member) && p.IsInSync(j.member) == j.initial
}

// begin records that the hooks are called.
func (j *copyJob) begin() {
	j.phase, j.since, j.calls = PhaseRunning, time.Now(), j.calls+1
}

// finish records that the hooks have returned.
func (j *copyJob) finish(err error) {
	j.phase, j.since, j.err = PhaseReturned, time.Now(), err
	if err != nil {
		j.phase = PhaseFailed
	}
}

// copyProgress describes how far the hooks of this node are with a copy.
type copyProgress struct {
	Phase Phase
	// Since is when the phase began.
	Since time.Time
	// Attempt counts the calls so far.
	Attempt int
	// Err is the error of the last call, or nil.
	Err error
	// Reason says why the copy is made.
	Reason string
	// Source is the node that plain hooks were given, while they or their goroutines run. Otherwise it is "".
	Source string
	// Waiting says what the copy is waiting for. It is "" while the copier runs, and at the
	// beginning of a hook.
	Waiting string
}

// Progress returns the progress of a copy, and false if the hooks are not called for
// it.
func (h *Runner) Progress(partition int, c topology.Member) (copyProgress, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, j := range h.jobs[partition] {
		if j.member != c {
			continue
		}
		p := copyProgress{Phase: j.phase, Since: j.since, Attempt: j.calls, Err: j.err, Reason: j.reason, Waiting: h.waiting(j)}
		if j.call != nil {
			p.Source = j.call.source.ID
		}
		return p, true
	}
	return copyProgress{}, false
}

// waiting says what the copy on this node is waiting for. The lock is held.
func (h *Runner) waiting(j *copyJob) string {
	switch {
	case j.awaited.Function != "":
		return h.describeGoroutines(j)
	case j.call != nil:
		return h.describeCall(j)
	case j.phase == PhaseQueued && !j.hasTurn:
		return "the hooks for an earlier replica of the partition have not returned"
	case j.phase == PhaseQueued:
		return "its hooks start once all nodes know about the new replica and in-flight requests have had time to finish"
	case j.phase == PhaseFailed:
		return fmt.Sprintf("its hooks failed at attempt %d and will be retried: %s", j.calls, firstLine(j.err))
	case j.phase == PhaseReturned:
		return "the application has not acknowledged it yet"
	default:
		return ""
	}
}

// Progressed is called by the copier when it has stored data. Earlier failures are then no reason to warn.
func (h *Runner) Progressed(partition int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, j := range h.jobs[partition] {
		if h.isOwn(j) && j.phase == PhaseRunning {
			j.err = nil
		}
	}
}

// wants reports whether the copy still has to be made. The lock is held.
func (h *Runner) wants(j *copyJob) bool { return slices.Contains(h.jobs[j.partition], j) }

// forget drops the job. The lock is held.
func (h *Runner) forget(j *copyJob) {
	h.jobs[j.partition] = slices.DeleteFunc(h.jobs[j.partition], func(other *copyJob) bool { return other == j })
	if len(h.jobs[j.partition]) == 0 {
		delete(h.jobs, j.partition)
	}
}

// settle is called when the hooks of the job are not going to be called again.
func (h *Runner) settle(j *copyJob) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.wants(j) {
		j.end()
	}
}
