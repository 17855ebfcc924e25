package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// pollInterval is how often a request that waits for keys looks at its node's role.
const pollInterval = 100 * time.Millisecond

// env is a simulated node as one request of package execute sees it. It implements the four
// interfaces of [execute.Env], and lets other tasks run wherever a goroutine could be delayed.
//
// Invariant: the task does not yield while locked or blocking is set.
type env struct {
	node *node
	// task is nil if the caller cannot be suspended.
	task     *task
	deadline time.Duration
	// attempt has the Env of the request. Its Plan is nil if the request executes no commands.
	attempt execute.Attempt

	// locked is set between Lock and Unlock, and blocking between Leave and Return.
	locked, blocking bool
	// woken is set if the next sleep ends at once.
	woken bool
	// awaitsLog is set once the request has called WaitFor. Earlier sleeps are for keys.
	awaitsLog bool

	// The other fields record what happened, for the checks.

	// waitedForKeys is set if the request has slept for a latch or an intent.
	waitedForKeys bool
	// missedWake is set if a timer has ended the last sleep.
	missedWake bool
	timedOut   bool
	// writes are what the commands have set, before package txn saw it.
	writes []write
	// appended is the position of the request's entry, or zero.
	appended partition.Position
}

func newEnv(n *node, t *task, deadline time.Duration) *env {
	e := &env{node: n, task: t, deadline: deadline}
	e.attempt.Env = execute.Env{Log: e, Keys: e, Clock: e, Task: e}
	e.attempt.Partition = n.primary
	return e
}

// latchOf is the hash of the latches: FNV-1a, which is the same in every run.
func latchOf(key []byte) uint64 {
	hash := uint64(hashStart)
	for _, b := range key {
		hash = (hash ^ uint64(b)) * hashPrime
	}
	return hash
}

// preemptRarely is for the points that a request passes often. If all of them delayed it as often
// as those after the evaluation do, few requests would end in time.
func (e *env) preemptRarely() {
	if e.task != nil && !e.locked && !e.blocking && e.node.w.chance(0.25) {
		e.task.preempt()
	}
}

// requireLock ends the run unless the request holds the lock of the log.
func (e *env) requireLock(method string) {
	if !e.locked {
		e.node.w.violate(Start, "%s calls %s without the lock of the log", e.node.name, method)
	}
}

// Serving implements [execute.Log]. The epoch may have ended when the caller gets it.
func (e *env) Serving() uint64 {
	epoch := e.node.servingEpoch()
	if epoch != 0 {
		e.preemptRarely()
	}
	return epoch
}

// Encode implements [execute.Log].
func (e *env) Encode(effects []effect.Effect) ([]byte, error) {
	if step := e.attempt.Step; step != nil {
		e.task.c.noteStep(e.node, step, len(effects))
	}
	return effect.Own(effect.Entry{Clock: e.Now(), Effects: effects}), nil
}

// Lock implements [execute.Log]. Anything can happen between the evaluation and the append.
func (e *env) Lock() {
	e.task.preempt()
	e.task.ambush(e.attempt.Step, beforeAppend)
	e.locked = true
	if e.task.c != nil && e.attempt.Plan != nil {
		e.writes = e.commandWrites()
	}
}

// Unlock implements [execute.Log].
func (e *env) Unlock() { e.locked = false }

// Last implements [execute.Log].
func (e *env) Last(epoch uint64) (lsn uint64, committed bool, err error) {
	e.requireLock("Last")
	if e.node.servingEpoch() != epoch {
		return 0, false, errNotServing
	}
	lsn = e.node.replica.Last().LSN
	return lsn, lsn <= e.node.committed, nil
}

// Committed implements [execute.Log].
func (e *env) Committed() uint64 {
	e.requireLock("Committed")
	return e.node.committed
}

// Append implements [execute.Log].
func (e *env) Append(entry []byte) (partition.Position, error) {
	e.requireLock("Append")
	at, err := e.node.replica.Propose(entry)
	if err != nil {
		return at, err
	}
	if at.LSN%8 == 0 {
		e.node.replica.WantEarlyAcks(at.LSN)
	}
	e.appended = at
	return at, nil
}

// WaitFor implements [execute.Log].
func (e *env) WaitFor(lsn uint64) <-chan error {
	e.requireLock("WaitFor")
	e.awaitsLog = true
	return e.node.awaitCommit(lsn, e)
}

// Leased implements [execute.Log]. Anything can happen between the evaluation and this check.
func (e *env) Leased(epoch uint64) bool {
	e.task.preempt()
	return e.believesInLease(epoch)
}

func (e *env) believesInLease(epoch uint64) bool {
	if c := e.task.c; c != nil && c.trouble.falseLeases {
		return e.node.servingEpoch() == epoch
	}
	return e.node.leased(epoch)
}

// Confirm implements [execute.Log]. As in the server, a lease that is valid by now is enough.
func (e *env) Confirm(epoch uint64) error {
	e.preemptRarely()
	if e.believesInLease(epoch) {
		return nil
	}
	answer, err := e.node.awaitConfirmation(epoch, e)
	if err != nil {
		return err
	}
	if !e.task.await(e.deadline, func() bool { return len(answer) > 0 }) {
		return errNotServing
	}
	return <-answer
}

// Fail implements [execute.Log].
func (e *env) Fail(err error) { e.node.w.violate(Start, "%s fails: %v", e.node.name, err) }

// Item implements [execute.Keys].
func (e *env) Item(key []byte, _ command.Want) (command.Item, error) {
	e.preemptRarely()
	return e.node.items[string(key)], nil
}

// Each implements [execute.Keys].
func (e *env) Each(space byte, f func(key, value []byte, version partition.Position) error) error {
	n := e.node
	keys := slices.Sorted(maps.Keys(n.items))
	keys = slices.DeleteFunc(keys, func(key string) bool { return key[0] != space })
	n.w.rng.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	for _, key := range keys {
		item := n.items[key]
		if err := f([]byte(key), item.Data, item.Version); err != nil {
			n.w.violate(Start, "partition %d: %v", n.w.partition, err)
		}
	}
	return nil
}

// Now implements [execute.Clock].
func (e *env) Now() uint64 { return e.node.expiryNow() }

// DayOffset implements [execute.Clock].
func (*env) DayOffset() int64 { return 0 }

// Sleep implements [execute.Task].
func (e *env) Sleep() bool {
	w := e.node.w
	if e.locked || e.blocking {
		w.violate(Start, "a request on %s sleeps while it holds a mutex", e.node.name)
	}
	if w.now >= e.deadline {
		e.timedOut = true
		return false
	}
	until := e.deadline
	if !e.awaitsLog {
		e.waitedForKeys = true
		until = min(until, w.now+pollInterval)
	}
	e.missedWake = !e.task.await(until, func() bool { return e.woken })
	e.woken = false
	e.preemptRarely()
	return true
}

// Waker implements [execute.Task].
func (e *env) Waker() execute.Waker { return e }

// Wake implements [execute.Waker].
func (e *env) Wake() {
	e.woken = true
	e.task.wake()
}

// Leave implements [execute.Task]. The caller is about to take a real mutex. A task that yielded
// with it would block the whole simulation.
func (e *env) Leave() { e.blocking = true }

// Return implements [execute.Task].
func (e *env) Return() { e.blocking = false }
