package replica

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/primary"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// env is the real world of one request. It implements the log, the keys and the task of a
// [primary.Env]; the replica and the engine bring the methods that need nothing of the request.
type env struct {
	*Replica
	ctx      context.Context
	deadline time.Time
	task     *task.Task
	// plan is what the request executes. It is nil for a reader that appends nothing.
	plan *command.Plan
	// appended is what the engine has to write and send for this request.
	appended engine.Outbox
	// reads counts the keys that the request has read.
	reads int
}

func (e *env) interfaces() primary.Env {
	return primary.Env{Log: e, Keys: e, Clock: e.node.clock, Task: e}
}

// limit brings the deadline forward to a time from now.
func (e *env) limit(timeout time.Duration) {
	if limit := time.Now().Add(timeout); limit.Before(e.deadline) {
		e.deadline = limit
	}
}

func (e *env) Encode(effects []effect.Effect) ([]byte, error) {
	// Effects can be larger than the request, as when it appends to many
	// values. The storage must be able to take every entry in the log.
	if err := e.node.storage.CheckEntry(effects); err != nil {
		return nil, api.Errorf(api.CodeTooLarge, "commands: the batch writes too much: %v", err)
	}
	return effect.Own(effect.Entry{Clock: e.node.clock.Now(), Effects: effects}), nil
}

func (e *env) Append(entry []byte) (partition.Position, error) {
	if err := e.node.checkPermits(e.plan); err != nil {
		return partition.Position{}, err
	}
	return e.Replica.Append(&e.appended, entry)
}

func (e *env) WaitFor(lsn uint64) <-chan error { return e.Replica.WaitFor(lsn, e.task.Wake) }

func (e *env) Confirm(epoch uint64) error {
	e.task.Leave()
	defer e.task.Return()
	ctx, cancel := context.WithDeadline(e.ctx, e.deadline)
	defer cancel()
	return e.confirmPrimary(ctx, epoch)
}

// readsPerRound is the number of keys after which a request lets the others run. One command may
// read many pages of a collection.
const readsPerRound = 256

func (e *env) Item(key []byte, want command.Want) (command.Item, error) {
	e.reads++
	if e.reads%readsPerRound == 0 {
		e.task.Yield()
	}
	return e.Replica.Item(e.task, key, want)
}

func (e *env) Sleep() bool { return e.task.Await(e.ctx, e.deadline) }

func (e *env) Waker() primary.Waker { return e.task }

func (e *env) Leave() { e.task.Leave() }

func (e *env) Return() { e.task.Return() }
