package node

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/op"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// errNotInMemory is returned when a key must be read from the storage and the
// caller must not wait for that.
var errNotInMemory = errors.New("the state of a key is not in memory")

// commitTimeout is how long an appended write waits for the in-sync replicas before
// its outcome is reported as unknown.
const commitTimeout = 10 * time.Second

// promptTries is how often the keys of a batch are loaded for a caller that
// must not wait.
const promptTries = 2

// execution is one evaluation of a batch.
type execution struct {
	execute.Execution
	// done receives the result when everything that the answer depends on is
	// committed, or when this node's role ends. It is nil if there is nothing
	// to wait for.
	done chan error
}

// caller describes the goroutine that wants a batch evaluated.
type caller struct {
	// mayWait allows reads from the storage that may be slow.
	mayWait bool
	// notify, if set, is called after the execution's done has received its
	// result. The replica's lock is held during the call.
	notify func()
}

// execute executes a batch. The result is linearizable. The error is
// engine.ErrNotServing if nothing was executed and the caller should retry. Otherwise
// it is an error of package api.
func (r *replica) execute(ctx context.Context, b api.Batch) ([]api.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	var o engine.Outbox
	epoch, x, err := r.begin(ctx, &o, b, caller{mayWait: true})
	r.node.Flush(&o)
	if err != nil {
		return nil, err
	}
	if x.done != nil {
		if err := r.await(ctx, x); err != nil {
			return nil, err
		}
	}
	if x.IsRead() {
		if err := r.confirmPrimary(ctx, epoch); err != nil {
			return nil, err
		}
	}
	return x.Answer()
}

// begin evaluates a batch in the epoch in which the replica serves. It does not
// wait for the commit, and waits for the storage only if the caller may wait.
// Writes are queued until the caller flushes the outbox.
func (r *replica) begin(ctx context.Context, o *engine.Outbox, b api.Batch, by caller) (epoch uint64, x execution, err error) {
	if epoch = r.Serving(); epoch == 0 {
		return 0, x, engine.ErrNotServing
	}
	if err := r.admit(b); err != nil {
		return 0, x, err
	}
	at := loaded{overlay: &r.overlay}
	x, err = r.evaluate(o, b, &at, by.notify)
	for tries := 0; errors.Is(err, command.ErrRetry) && ctx.Err() == nil; tries++ {
		if tries == promptTries && !by.mayWait {
			return 0, x, errNotInMemory
		}
		if err := r.load(b, &at, by.mayWait); err != nil {
			return 0, x, err
		}
		x, err = r.evaluate(o, b, &at, by.notify)
	}
	if errors.Is(err, command.ErrRetry) {
		err = api.Errorf(api.CodeUnavailable, "partition-%d: the request timed out before it could start, and was not executed", r.ID())
	}
	return epoch, x, err
}

func (r *replica) await(ctx context.Context, x execution) error {
	select {
	case err := <-x.done:
		return x.answered(r.ID(), err)
	case <-ctx.Done():
		return x.overdue(r.ID())
	}
}

// answered converts a result received from done into the error for the client.
func (x *execution) answered(part uint32, err error) error {
	switch {
	case err == nil:
		return nil
	case !x.OutcomeUnknown():
		return engine.ErrNotServing
	default:
		return api.Errorf(api.CodeOutcomeUnknown, "the primary of partition-%d changed while the write was being replicated; it may or may not have been executed", part)
	}
}

// overdue returns the error for the client when done received no result in
// time.
func (x *execution) overdue(part uint32) error {
	if !x.OutcomeUnknown() {
		return api.Errorf(api.CodeUnavailable, "partition-%d: a write that this request depends on was not acknowledged by every in-sync replica in time", part)
	}
	return api.Errorf(api.CodeOutcomeUnknown, "the write was not acknowledged by every in-sync replica in time; it may still be executed")
}

// evaluate evaluates the batch and appends its effects to the log. The error
// matches command.ErrRetry if the state of a key must be loaded first.
func (r *replica) evaluate(o *engine.Outbox, b api.Batch, at *loaded, notify func()) (x execution, err error) {
	return r.append(o, notify, func(clock uint64) (execute.Execution, error) { return r.pending.Evaluate(b, clock, at) })
}

// append evaluates something with the replica locked, and appends its effects.
func (r *replica) append(o *engine.Outbox, notify func(), evaluate func(clock uint64) (execute.Execution, error)) (x execution, err error) {
	r.Lock()
	defer r.Unlock()
	clock := r.node.clock.Now()
	if x.Execution, err = evaluate(clock); err != nil {
		return x, err
	}
	if ops := x.Ops(); len(ops) > 0 {
		// Effects can be larger than the batch, as when a batch appends to many
		// values. The storage must be able to take every entry in the log.
		if err := r.node.storage.CheckEntry(ops); err != nil {
			return x, api.Errorf(api.CodeTooLarge, "commands: the batch writes too much: %v", err)
		}
		// The entry stays in memory, so it must not share memory with the caller's
		// batch.
		entry := op.Own(op.Entry{Clock: clock, Ops: ops})
		defer r.node.stopOnPanic()
		at, err := r.Append(o, entry)
		if err != nil {
			return x, err
		}
		r.pending.Appended(&x.Execution, at)
	}
	if x.After != 0 {
		x.done = r.WaitFor(x.After, notify)
	}
	return x, nil
}

// loaded is the committed state of the keys of one batch. It combines the
// overlay with values that were read from the storage before. A stored value is
// current if the overlay lacks the key and has not been pruned since the read.
type loaded struct {
	overlay *overlay
	pruned  uint64
	items   map[string]command.Item
	// tooLarge is set if items lacks keys because their values exceed maxLoaded.
	tooLarge bool
}

// Item returns the state of a key, or command.ErrRetry if the key must be read
// from the storage.
func (l *loaded) Item(key []byte) (command.Item, error) {
	if item, ok := l.overlay.item(key); ok {
		return item, nil
	}
	if item, ok := l.items[string(key)]; ok && l.overlay.pruned() == l.pruned {
		return item, nil
	}
	if _, ofClient := command.ClientKey(key); ofClient && l.tooLarge {
		return command.Item{}, api.Errorf(api.CodeTooLarge, "commands: the current values of the keys have more than %d bytes in total: use smaller batches", maxLoaded)
	}
	return command.Item{}, command.ErrRetry
}

// maxLoaded limits the total size of the values that are read for one batch.
// Most batches above [api.MaxAnswerBytes] are refused anyway.
const maxLoaded = 4 * api.MaxAnswerBytes

// smallValue is the size of values that together take at most half of maxLoaded.
const smallValue = maxLoaded / 2 / api.MaxBatchCommands

// load reads the state of all keys that the batch may use and the overlay
// lacks.
func (r *replica) load(b api.Batch, at *loaded, mayWait bool) error {
	size, clock := 0, r.node.clock.Now()
	at.pruned, at.items = r.overlay.pruned(), make(map[string]command.Item, len(b.Commands))
	for _, key := range command.Keys(b) {
		if _, ok := r.overlay.item(key); ok {
			continue // Item asks for another load if the overlay drops the key
		}
		if _, ok := at.items[string(key)]; ok {
			continue
		}
		item, err := r.stored(key, mayWait)
		if err != nil {
			return err
		}
		if item.Expires != 0 && item.Expires <= clock {
			item.Data = nil // an expired value counts as absent
		}
		if len(item.Data) > smallValue && !command.UsesValue(b, key) {
			item.Data = nil
		}
		// The batch is not refused here. If it has an ID, its refusal must be
		// remembered, and only the evaluation does that.
		if size += len(item.Data); size > maxLoaded {
			at.tooLarge = true
			return nil
		}
		at.items[string(key)] = item
	}
	return nil
}

// stored returns the state of a key in the storage. If the state is not cached,
// reads are slow at present, and mayWait is false, it returns errNotInMemory.
func (r *replica) stored(key []byte, mayWait bool) (command.Item, error) {
	item, ok, before := r.overlay.cached(key)
	if ok {
		return item, nil
	}
	if !mayWait && !r.node.readLatency.quick() {
		return item, errNotInMemory
	}
	start := time.Now()
	v, err := r.node.storage.Get(r.ID(), key)
	r.node.readLatency.took(time.Since(start))
	switch {
	case errors.Is(err, storage.ErrNotFound):
	case err != nil:
		return command.Item{}, api.Errorf(api.CodeUnavailable, "partition-%d: %v", r.ID(), err)
	default:
		item = command.Item{Found: true, Data: v.Data, Expires: v.Expires, Version: partition.Position{Epoch: v.Epoch, LSN: v.LSN}}
	}
	r.overlay.keep(key, item, before)
	return item, nil
}
