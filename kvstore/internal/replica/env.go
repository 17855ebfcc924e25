package replica

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// longSleep is well below the interval at which [task.Task.Await] wakes up, which divides a long wait.
const longSleep = 20 * time.Millisecond

// env connects one request to this node's log, keys and scheduler. It implements [execute.Log],
// [execute.Keys] and [execute.Task]. The methods that need nothing of the request come from the embedded
// [Replica].
type env struct {
	*Replica
	pacer
	ctx context.Context
	// appended notes that the request has appended entries in memory, which the engine still has to
	// write to the disk and send to the other replicas. [Attempt.Start] passes it to the node's
	// [outbox].
	appended engine.Outbox
	// awaited is the LSN whose commit the request waits for. Until it is set, the request can only wait for keys.
	awaited uint64
}

func (e *env) interfaces() execute.Env {
	return execute.Env{Log: e, Keys: e, Clock: e.node.clock, Task: e}
}

// limit makes the request give up after timeout from now, unless its deadline is earlier anyway.
func (e *env) limit(timeout time.Duration) {
	if limit := time.Now().Add(timeout); limit.Before(e.deadline) {
		e.deadline = limit
	}
}

func (e *env) Encode(effects []effect.Effect) ([]byte, error) {
	// A small request can make a large entry, because its effects (its writes) have whole values:
	// APPEND of one byte logs the whole new string. The size is checked before the entry is in the
	// log, because the storage cannot reject an entry that is committed.
	if err := e.node.storage.CheckEntry(effects); err != nil {
		return nil, api.Errorf(api.CodeTooLarge, "commands: the batch writes too much: %v", err)
	}
	return effect.Own(effect.Entry{Clock: e.node.clock.Now(), Effects: effects}), nil
}

func (e *env) Append(entry []byte) (partition.Position, error) {
	return e.Replica.Append(&e.appended, entry)
}

func (e *env) WaitFor(lsn uint64) <-chan error {
	e.awaited = lsn
	return e.Replica.WaitFor(lsn, e.task.Wake)
}

func (e *env) Confirm(epoch uint64) error {
	defer e.task.Trace.Since(trace.Lease, time.Now())
	e.task.Leave()
	defer e.task.Return()
	ctx, cancel := context.WithDeadline(e.ctx, e.deadline)
	defer cancel()
	return e.confirmPrimary(ctx, epoch)
}

func (e *env) Item(key []byte, want command.Want) (command.Item, error) {
	if !e.countRead() {
		return command.Item{}, errSlow(e.ID())
	}
	return e.Replica.Item(e.task, key, want)
}

func errSlow(partition uint32) error {
	return api.Errorf(api.CodeUnavailable, "partition-%d: the request timed out while it read its keys, and was not executed", partition)
}

func (e *env) Sleep() bool {
	defer e.traceSleep(time.Now())
	return e.task.Await(e.ctx, e.deadline)
}

// traceSleep records a sleep that ends now. To name a replica takes the lock of the log, so only a long wait does.
func (e *env) traceSleep(began time.Time) {
	took := time.Since(began)
	cause := trace.Cause{Kind: trace.Commit}
	switch {
	case e.awaited == 0:
		cause.Kind = trace.Lock
	case took >= min(e.task.Trace.Detail(), longSleep):
		cause = e.CommitCause(e.awaited)
	}
	e.task.Trace.Add(cause, took)
}

func (e *env) Waker() execute.Waker { return e.task }
