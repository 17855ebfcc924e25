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
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// env connects one request to this node's log, keys and scheduler. It implements [primary.Log],
// [primary.Keys] and [primary.Task]. Methods that need the request's deadline or task are declared
// in this file, and the others come from the embedded [Replica].
type env struct {
	*Replica
	ctx      context.Context
	deadline time.Time
	task     *task.Task
	// plan is what the request executes. [env.Append] checks its permits. It is nil if the env only
	// serves a reader, such as [Replica.Settle].
	plan *command.Plan
	// appended notes that the request has appended entries in memory, which the engine still has to
	// write to the disk and send to the other replicas. [Attempt.Start] passes it to the node's
	// [outbox].
	appended engine.Outbox
	// follows is [Job.Follows].
	follows engine.Appended
	// reads counts the keys that the request has read.
	reads int
}

func (e *env) interfaces() primary.Env {
	return primary.Env{Log: e, Keys: e, Clock: e.node.clock, Task: e}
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
	// log, because the storage cannot refuse an entry that is committed.
	if err := e.node.checkEntry(effects); err != nil {
		return nil, api.Errorf(api.CodeTooLarge, "commands: the batch writes too much: %v", err)
	}
	return effect.Own(effect.Entry{Clock: e.node.clock.Now(), Effects: effects}), nil
}

// checkEntry returns an error unless every replica of the cluster can store an entry.
func (n *Node) checkEntry(effects []effect.Effect) error {
	if n.cluster.Map().Protocol < protocol.LargeRequests {
		return n.storage.CheckSmallEntry(effects)
	}
	return n.storage.CheckEntry(effects)
}

func (e *env) Append(entry []byte) (partition.Position, error) {
	if err := e.node.checkPermits(e.plan); err != nil {
		return partition.Position{}, err
	}
	return e.Replica.Append(&e.appended, entry)
}

func (e *env) WaitFor(lsn uint64) <-chan error { return e.Replica.WaitFor(lsn, e.task.Wake) }

func (e *env) CommitAfterPipeline(epoch uint64) { e.CommitAfter(epoch, e.follows) }

func (e *env) Confirm(epoch uint64) error {
	e.task.Leave()
	defer e.task.Return()
	ctx, cancel := context.WithDeadline(e.ctx, e.deadline)
	defer cancel()
	return e.confirmPrimary(ctx, epoch)
}

// readsPerRound is the number of keys after which a request lets the other requests on its
// goroutine run. Even one command can read that many, because a large collection is stored under
// many keys.
const readsPerRound = 256

func (e *env) Item(key []byte, want command.Want) (command.Item, error) {
	e.reads++
	if e.reads%readsPerRound == 0 {
		e.task.Yield()
		if time.Now().After(e.deadline) {
			return command.Item{}, errSlow(e.ID())
		}
	}
	return e.Replica.Item(e.task, key, want)
}

func errSlow(partition uint32) error {
	return api.Errorf(api.CodeUnavailable, "partition-%d: the request timed out while it read its keys, and was not executed", partition)
}

func (e *env) Sleep() bool { return e.task.Await(e.ctx, e.deadline) }

func (e *env) Waker() primary.Waker { return e.task }

func (e *env) Leave() { e.task.Leave() }

func (e *env) Return() { e.task.Return() }
