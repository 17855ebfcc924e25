package replica

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// CommitTimeout is how long an appended write waits for the in-sync replicas before
	// its outcome is reported as unknown.
	CommitTimeout = 10 * time.Second
	// ManyKeys is the number of keys above which a request runs on a goroutine of its own, so that
	// other clients do not wait for it.
	ManyKeys = 32
)

// Job is a request for the primary of a partition, with all that [Attempt.Start] needs to execute
// it.
type Job struct {
	// The request gives up waiting when Context ends or Deadline passes. Task is the coroutine or
	// goroutine that runs the request, and sleeps while it waits.
	Context  context.Context
	Deadline time.Time
	Task     *task.Task

	Plan *command.Plan
	// Step is set if the request is this partition's part of a transaction across partitions, such
	// as locking its keys. It is nil for an ordinary request.
	Step *txn.Step
	// Pipelined is set if more commands of the same client follow at once. The request's log entry is then
	// held back until [Node.FlushPipelines], so that all of them are part of one group commit.
	Pipelined bool
	// Follows, if it is set, is the last write of the client's pipeline, in another partition of this
	// node. The request takes effect only when that is committed.
	Follows engine.Appended
	// Replies is a buffer for the replies, which saves an allocation. It may be nil.
	Replies []message.Reply
}

// Attempt is a [execute.Attempt] that runs on a real replica of this node. After a successful
// [Attempt.Start], the caller must call Finish. It must not copy the attempt in between, because
// the attempt has pointers to its own fields.
type Attempt struct {
	execute.Attempt
	env env
	// barrier and permits are unused unless [Attempt.connect] adds them. They are here to save allocations.
	barrier pipelineBarrier
	permits permitLog
}

// Start evaluates a request, and appends its writes to the log in memory. It also arranges for them
// to be written to the disk and sent to the other replicas: see [outbox]. Finish then waits for the
// commit.
//
// After an error, nothing was executed. The error is [engine.ErrNotServing] if the caller should
// retry, here or on another node, and otherwise of package api.
func (a *Attempt) Start(r *Replica, job Job) error {
	if r.Serving() == 0 {
		return engine.ErrNotServing
	}
	if job.Step != nil && job.Step.Large {
		return a.startLarge(r, &job)
	}
	if len(job.Plan.Keys) > ManyKeys {
		job.Task.Leave()
		defer job.Task.Return()
	}
	return a.start(r, &job)
}

// start admits the request, begins the write procedure, and schedules the group commit.
func (a *Attempt) start(r *Replica, job *Job) error {
	if err := r.Admit(job.Plan.Needs); err != nil {
		return err
	}
	r.node.listeners.announceRequest(job.Plan)

	a.connect(r, job)
	if err := a.Begin(); err != nil {
		return err
	}
	if a.AwaitsCommit() {
		r.node.outbox.add(job, &a.env.appended)
		a.env.limit(CommitTimeout)
	}
	return nil
}

// connect gives the write procedure the replica's log and keys. It also adds the two conditions that a
// job can have for taking effect. A plain request has neither.
func (a *Attempt) connect(r *Replica, job *Job) {
	a.env = env{Replica: r, ctx: job.Context, pacer: pacer{task: job.Task, deadline: job.Deadline}}
	a.Attempt = execute.Attempt{
		Env:       a.env.interfaces(),
		Partition: r.requests,
		Plan:      job.Plan,
		Step:      job.Step,
		Replies:   job.Replies,
	}
	if job.Follows.Replica != nil {
		a.orderAfter(job.Follows)
	}
	if job.Plan.HasPermit() {
		a.requirePermits()
	}
}
