package node

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

const (
	// commitTimeout is how long an appended write waits for the in-sync replicas before
	// its outcome is reported as unknown.
	commitTimeout = 10 * time.Second
	// manyKeys is the number of keys above which a request runs on a goroutine of its own, so that
	// other clients do not wait for it.
	manyKeys = 32
)

// execution is an attempt to execute a request on this node. Its errors are
// engine.ErrNotServing if nothing was executed and the caller should retry, or of package api.
type execution struct {
	execute.Execution
	// replica is set while the attempt is under way.
	replica *replica
	// step is set for a step of a transaction.
	step     *txn.Step
	epoch    uint64
	deadline time.Time
	// done receives the result when everything that the answer depends on is
	// committed, or when this node's role ends. It is nil if there is nothing
	// to wait for.
	done chan error
	// leased is set if the lease has covered a read.
	leased bool
}

// errOutdated is returned if a value has expired while its request was evaluated.
var errOutdated = errors.New("the evaluation is outdated")

// begin evaluates a request and appends its effects. It holds the latches of the keys for that, and
// the lock of the replica only to append. The latches are free before the commit, so writes of one
// key share an fsync.
func (x *execution) begin(r *replica, by *Caller, req *command.Plan, deadline time.Time, pipelined bool, replies []message.Reply) error {
	if x.epoch = r.Serving(); x.epoch == 0 {
		return engine.ErrNotServing
	}
	if err := r.admit(req); err != nil {
		return err
	}
	if len(req.Keys) > manyKeys {
		by.Task.Leave()
		defer by.Task.Return()
	}
	var few [2]uint64
	table, err := r.transactions(by.Task, x.epoch)
	if err != nil {
		return err
	}
	held, ok := r.latches.acquire(by, deadline, req.Touched(), few[:0])
	defer func() { r.latches.release(held) }()
	if !ok {
		return errLate(int(r.ID()))
	}
	if x.step != nil || !table.Free() {
		if held, err = r.enter(table, by, req, x.step, deadline, held); err != nil {
			return err
		}
	}
	e, _ := evaluators.Get().(*evaluator)
	defer evaluators.Put(e)
	e.committed = committed{r, by.Task, x.epoch}
	if req.Calls {
		req.Methods = r.node.methods(by, deadline)
		defer func() { req.Methods = nil }() // the next attempt may go to another node
	}
	var o engine.Outbox
	err = errOutdated
	for err == errOutdated { //nolint:errorlint // it is never wrapped
		now := command.Time{Clock: r.node.clock.Now(), DayOffset: r.node.clock.DayOffset()}
		if x.Execution, err = e.Evaluate(req, now, &r.pending, &e.committed, replies); err == nil && (x.After != 0 || len(x.Effects()) > 0 || x.step != nil) {
			err = x.append(r, table, &o, by.Task)
		}
	}
	if err != nil {
		return err
	}
	if x.done != nil {
		r.node.outbox.add(by.Task, &o, pipelined)
		if limit := time.Now().Add(commitTimeout); limit.Before(deadline) {
			deadline = limit
		}
	}
	x.replica, x.deadline, x.leased = r, deadline, x.IsRead() && r.Leased(x.epoch)
	return nil
}

// enter waits until no transaction has the keys of a request locked. It releases the latches
// meanwhile, and returns those that it holds in the end.
func (r *replica) enter(table *txn.Table, by *Caller, req *command.Plan, step *txn.Step, deadline time.Time, held []uint64) ([]uint64, error) {
	w := &txn.Waiter{Plan: req, Step: step, Wake: by.Task.Wake}
	defer table.Leave(w)
	for {
		switch ok, err := table.Enter(w); {
		case errors.Is(err, txn.ErrOtherEpoch):
			return held, engine.ErrNotServing
		case ok || err != nil:
			return held, err
		}
		r.latches.release(held)
		if held = held[:0]; !by.sleep(deadline) {
			return held, errLocked(r.ID())
		}
		if r.Serving() != table.Epoch() {
			return held, engine.ErrNotServing
		}
		var ok bool
		if held, ok = r.latches.acquire(by, deadline, req.Touched(), held); !ok {
			return held, errLate(int(r.ID()))
		}
	}
}

func errLocked(part uint32) error {
	return api.Errorf(api.CodeUnavailable, "partition-%d: a transaction has kept the keys locked for too long, and the request was not executed: "+
		"retry, and check that all partitions have a primary", part)
}

// append appends the effects, if there are any, and asks for news of the entry that the answer
// depends on.
func (x *execution) append(r *replica, table *txn.Table, o *engine.Outbox, t *task.Task) (err error) {
	var entry []byte
	if x.step == nil { // without the lock, because the effects do not depend on the table
		if entry, err = r.encode(x.Effects()); err != nil {
			return err
		}
	}
	r.Lock()
	defer r.Unlock()
	if _, _, err := r.Last(x.epoch); err != nil {
		return err // the keys may have changed under another primary
	}
	if x.step != nil {
		table.Effects(x.step, &x.Execution)
		if entry, err = r.encode(x.Effects()); err != nil {
			return err
		}
	}
	if len(entry) > 0 {
		if x.Outdated(r.node.clock.Now()) {
			return errOutdated
		}
		defer r.node.stopOnPanic()
		at, err := r.Append(o, entry)
		if err != nil {
			return err
		}
		r.pending.Appended(&x.Execution, at)
		r.node.absences.end(x.Effects())
		if x.step != nil {
			table.Appended(x.step, at, &r.pending)
		}
	}
	if x.After > r.Committed() {
		x.done = r.WaitFor(x.After, t.Wake)
	}
	return nil
}

// encode returns the log entry for some effects.
func (r *replica) encode(effects []effect.Effect) ([]byte, error) {
	// Effects can be larger than the request, as when it appends to many
	// values. The storage must be able to take every entry in the log.
	if err := r.node.storage.CheckEntry(effects); err != nil {
		return nil, api.Errorf(api.CodeTooLarge, "commands: the batch writes too much: %v", err)
	}
	// The entry stays in memory, so it must not share memory with the request.
	return effect.Own(effect.Entry{Clock: r.node.clock.Now(), Effects: effects}), nil
}

// finish waits until the request may be answered.
func (x *execution) finish(by *Caller) ([]message.Reply, error) {
	for x.done != nil && len(x.done) == 0 {
		switch {
		case by.sleep(x.deadline):
		case x.OutcomeUnknown():
			return nil, api.Errorf(api.CodeOutcomeUnknown, "the write was not acknowledged by every in-sync replica in time; it may still be executed")
		default:
			return nil, errUnacknowledged(x.replica.ID())
		}
	}
	switch {
	case x.done == nil || <-x.done == nil:
	case x.OutcomeUnknown():
		return nil, api.Errorf(api.CodeOutcomeUnknown, "the primary of partition-%d changed while the write was being replicated; it may or may not have been executed", x.replica.ID())
	default:
		return nil, engine.ErrNotServing
	}
	if x.IsRead() && !x.leased {
		by.Task.Leave()
		defer by.Task.Return()
		ctx, cancel := context.WithDeadline(by.Context, x.deadline)
		defer cancel()
		if err := x.replica.ConfirmPrimary(ctx, x.epoch); err != nil {
			return nil, err
		}
	}
	if x.step != nil {
		return x.step.Answer(&x.Execution)
	}
	return x.Answer()
}

func errUnacknowledged(part uint32) error {
	return api.Errorf(api.CodeUnavailable, "partition-%d: a write that this request depends on was not acknowledged by every in-sync replica in time", part)
}

// admit returns an error if the request writes and the partition accepts no such write now.
func (r *replica) admit(req *command.Plan) error {
	need := engine.ForDeletions
	switch {
	case !req.Writes:
		return nil
	case req.Adds:
		need = engine.ForData
	case req.Rewrites:
		need = engine.ForRewrites
	}
	if err := r.node.CheckRoom(r.ID(), need); err != nil {
		return unavailable(err)
	}
	if r.node.applier.overloaded() {
		return engine.ErrNotServing
	}
	return nil
}

// evaluator is the memory for one evaluation.
type evaluator struct {
	execute.Evaluator
	committed committed
}

var evaluators = sync.Pool{New: func() any { return new(evaluator) }}

// committed is the committed state of a partition, as a task reads it. It implements
// [command.Source].
type committed struct {
	*replica
	task  *task.Task
	epoch uint64
}

// Item looks at the overlay first, because writes move from there to the storage.
func (c *committed) Item(key []byte, want command.Want) (command.Item, error) {
	if item, ok := c.overlay.item(key); ok {
		return item, nil
	}
	item, ok, before := c.overlay.cached(key)
	if ok {
		return item, nil
	}
	if !c.node.readLatency.quick() {
		c.task.Leave()
		defer c.task.Return()
	}
	var v storage.Value
	var err error
	start, size := time.Now(), 0
	if want.Value {
		v, err = c.node.storage.Get(c.ID(), key)
	} else {
		v, size, err = c.node.storage.Head(c.ID(), key)
	}
	c.node.readLatency.took(time.Since(start))
	if err != nil && !errors.Is(err, storage.ErrNotFound) {
		return item, api.Errorf(api.CodeUnavailable, "partition-%d: %v", c.ID(), err)
	}
	item = command.Item{Found: err == nil, Data: v.Data, Unread: max(0, size-len(v.Data)), Expires: v.Expires}
	// A write that finds no value is about to create one. Caching those would let new keys displace
	// the ones that are read.
	if item.Version.Epoch, item.Version.LSN = v.Epoch, v.LSN; item.Unread == 0 && (item.Found || !want.Latest) {
		c.overlay.keep(key, item, before)
	}
	return item, nil
}

// Absence has the epoch, because this node does not know what other primaries have written.
func (c *committed) Absence(key []byte) string {
	return strconv.FormatUint(c.epoch, 10) + "-" + strconv.FormatUint(c.node.absences.of(key), 10)
}
