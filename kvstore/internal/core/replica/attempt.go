package replica

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/primary"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

const (
	// CommitTimeout is how long an appended write waits for the in-sync replicas before
	// its outcome is reported as unknown.
	CommitTimeout = 10 * time.Second
	// ManyKeys is the number of keys above which a request runs on a goroutine of its own, so that
	// other clients do not wait for it.
	ManyKeys = 32
)

// Job is a request for the primary of a partition.
type Job struct {
	// Context and Deadline end the waiting, which Task does.
	Context  context.Context
	Deadline time.Time
	Task     *task.Task

	Plan *command.Plan
	// Step is set if the request is a step of a transaction.
	Step *txn.Step
	// Pipelined lets the entry wait for [Node.FlushPipelines], so that it shares a write to the disks.
	Pipelined bool
	// Replies is optional memory for the replies.
	Replies []message.Reply
}

// Attempt runs the write procedure of package primary on a replica of this node. After a successful
// [Attempt.Start], the caller must call Finish, and must not copy the attempt.
type Attempt struct {
	primary.Attempt
	env env
}

// Start gives a request its place in the log. The error is engine.ErrNotServing if the caller
// should try again, or of package api. Nothing was executed then.
func (a *Attempt) Start(r *Replica, job Job) error {
	if r.Serving() == 0 {
		return engine.ErrNotServing
	}
	if err := r.Admit(job.Plan.Needs); err != nil {
		return err
	}
	if len(job.Plan.Keys) > ManyKeys {
		job.Task.Leave()
		defer job.Task.Return()
	}
	job.Plan.Host.BeforeCollections = r.node.cluster.Map().Protocol < protocol.Collections
	r.node.listeners.announceRequest(job.Plan)

	a.env = env{Replica: r, ctx: job.Context, deadline: job.Deadline, task: job.Task, plan: job.Plan}
	a.Attempt = primary.Attempt{
		Env:       a.env.interfaces(),
		Partition: r.requests,
		Plan:      job.Plan,
		Step:      job.Step,
		Replies:   job.Replies,
	}
	if err := a.Begin(); err != nil {
		return err
	}

	if a.AwaitsCommit() {
		r.node.outbox.add(&job, &a.env.appended)
		a.env.limit(CommitTimeout)
	}
	return nil
}

// Deadline returns the time at which the attempt gives up.
func (a *Attempt) Deadline() time.Time { return a.env.deadline }

// Received reports whether a write has ended, or survives a crash of this node because other
// replicas have it in memory. If not, the task is woken when that changes.
func (a *Attempt) Received() bool {
	if a.CommitDecided() {
		return true
	}
	return a.env.Received(a.Epoch(), a.Result().After, a.env.task.Wake)
}

// Admit returns an error if the request writes and the partition accepts no such write now.
func (r *Replica) Admit(needs command.Needs) error {
	need := engine.ForDeletions
	switch {
	case !needs.Writes:
		return nil
	case needs.Adds:
		need = engine.ForData
	case needs.Rewrites:
		need = engine.ForRewrites
	}
	if err := r.node.engine.CheckRoom(r.ID(), need); err != nil {
		return api.Errorf(api.CodeUnavailable, "%v", err)
	}
	if r.node.applier.overloaded() {
		return engine.ErrNotServing
	}
	return nil
}

// Transactions returns the table of the epoch in which the replica serves.
func (r *Replica) Transactions(t *task.Task) (*txn.Table, error) {
	epoch := r.Serving()
	if table := r.requests.Loaded(epoch); table != nil {
		return table, nil
	}
	loader := &env{Replica: r, task: t}
	return r.requests.Transactions(new(loader.interfaces()), epoch)
}

// LoadedTransactions is like [Replica.Transactions], but returns nil instead of reading the table.
func (r *Replica) LoadedTransactions() *txn.Table { return r.requests.Loaded(r.Serving()) }
