package replica

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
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
	// Pipelined is set if more commands of the same client follow at once. The request's log entry
	// is then held back until [Node.FlushPipelines], so that all of them share one write to the
	// disks.
	Pipelined bool
	// Follows, if it is set, is the last write of the client's pipeline, in another partition of this
	// node. The request takes effect only when that is committed.
	Follows engine.Appended
	// Replies is a buffer for the replies, which saves an allocation. It may be nil.
	Replies []message.Reply
}

// Attempt is a [primary.Attempt] that runs on a real replica of this node. After a successful
// [Attempt.Start], the caller must call Finish. It must not copy the attempt in between, because
// the attempt has pointers to its own fields.
type Attempt struct {
	primary.Attempt
	env env
}

// Start evaluates a request, and appends its writes to the log in memory. It also arranges for them
// to be written to the disk and sent to the other replicas: see [outbox]. Finish then waits for the
// commit.
//
// After an error, nothing was executed. The error is [engine.ErrNotServing] if the caller should
// try again, here or on another node, and otherwise of package api.
func (a *Attempt) Start(r *Replica, job Job) error {
	if r.Serving() == 0 {
		return engine.ErrNotServing
	}
	large := job.Step != nil && job.Step.Large
	if large || len(job.Plan.Keys) > ManyKeys {
		job.Task.Leave()
		defer job.Task.Return()
	}
	// A Decide does not wait for room. It might append just before its deadline, with an unknown outcome.
	if large && job.Step.Kind != txn.Decide && (job.Plan.Writes || job.Step.Kind == txn.Finish) {
		r.node.applier.awaitRoom(job.Context, job.Deadline)
	}
	if err := r.Admit(job.Plan.Needs); err != nil {
		return err
	}
	version := r.node.cluster.Map().Protocol
	job.Plan.Host.BeforeCollections = version < protocol.Collections
	job.Plan.Host.BeforeLarge = version < protocol.LargeRequests
	job.Plan.Host.BeforePrefetch = version < protocol.Prefetch
	r.node.listeners.announceRequest(job.Plan)

	a.env = env{Replica: r, ctx: job.Context, deadline: job.Deadline, task: job.Task, plan: job.Plan, follows: job.Follows}
	a.Attempt = primary.Attempt{
		Env:          a.env.interfaces(),
		Partition:    r.requests,
		Plan:         job.Plan,
		Step:         job.Step,
		Replies:      job.Replies,
		FollowsWrite: job.Follows.Replica != nil,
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

// Entry returns the log entry whose commit the request waits for.
func (a *Attempt) Entry() engine.Appended {
	return engine.Appended{Replica: a.env.Replica.Replica, Position: partition.Position{Epoch: a.Epoch(), LSN: a.Result().After}}
}

// Received reports whether the request's entry would survive a crash of this node, because the
// other in-sync replicas have it in memory. That is so earlier than the commit, which also needs
// their disks. It returns true as well if the wait for the commit is over. After false, the
// request's task is woken when the answer changes.
func (a *Attempt) Received() bool {
	if a.CommitDecided() {
		return true
	}
	return a.env.Received(a.Epoch(), a.Result().After, a.env.task.Wake)
}

// Admit returns an error if a request with these needs writes, and the partition cannot take that
// write now. There are two reasons:
//
//   - A disk of the partition is nearly full. Writes that add data are refused first, then those
//     that replace data, and deletions last.
//   - Too many committed writes wait for this node's storage. The error is then
//     [engine.ErrNotServing], so that the router tries again shortly.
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

// Transactions returns the table of the transactions across partitions that this partition takes
// part in. Only the primary has one. The first call after it has become the primary reads the table
// from the committed keys.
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

var _ engine.Quiescer = (*Replica)(nil)

// Quiesce implements [engine.Quiescer], so that a planned handover waits for the large requests that this
// replica coordinates.
func (r *Replica) Quiesce() bool {
	table := r.LoadedTransactions()
	return table == nil || table.Quiesce()
}
