package hooks

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/spawned"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// retryBackoff is the delay before a hook that failed is called again.
var retryBackoff = sleep.Backoff{Min: 100 * time.Millisecond, Max: 30 * time.Second}

// startWork starts the goroutine of the partition, unless it runs. The lock is held.
func (h *Runner) startWork(partition int) {
	if !h.busy[partition] {
		h.busy[partition] = true
		h.wg.Go(func() { h.work(partition) })
	}
}

// work calls the hooks for the release and the copies of one partition, one after the other.
func (h *Runner) work(partition int) {
	h.releaseIfDue(partition)
	for j := h.next(partition); j != nil; j = h.next(partition) {
		if h.complete(j) {
			h.completed(j)
		}
		h.settle(j)
	}
}

// next returns the next queued job of the partition, or nil.
func (h *Runner) next(partition int) *copyJob {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.IndexFunc(h.jobs[partition], func(j *copyJob) bool { return j.phase == PhaseQueued })
	if i < 0 || h.stopped {
		delete(h.busy, partition)
		return nil
	}
	j := h.jobs[partition][i]
	j.hasTurn = true
	return j
}

// complete calls the hooks until all of them have succeeded. Only hooks that failed are
// called again. It returns false if the copy is no longer needed.
func (h *Runner) complete(j *copyJob) bool {
	due := dueHooks{plain: h.hooks, copier: h.copier} // sealed
	if !h.awaitWriters(j) {
		return false
	}
	var source *topology.Node
	for delay := time.Duration(0); ; delay = retryBackoff.Next(delay) {
		change, ok := h.nextCall(j, delay, source)
		if !ok {
			return false
		}
		source = change.CopyFrom
		failed, err := h.callHooks(j, due, change)
		if !h.returned(j, err) {
			return false
		}
		if err == nil {
			return true
		}
		due = failed
		if errors.Is(err, spawned.ErrUntraced) {
			h.log.Warn("partition hook will be called again, with the execution trace", "partition_id", change.PartitionID, "reason", err)
			continue
		}
		h.log.Error("partition hook failed and will be called again: the copy is not complete yet", "partition_id", change.PartitionID, "to", change.CopyTo.ID, "attempt", change.Attempt, "error", err)
	}
}

const writersPoll = 20 * time.Millisecond

// awaitWriters waits until every write reaches a new copy on this node: all nodes know
// about the copy, and requests that started before have had time to finish. Data that
// is copied afterwards misses nothing. If there is nothing to copy, it only waits for
// this node's lease, which a hook needs for its own requests. It returns false if the
// copy is no longer needed.
func (h *Runner) awaitWriters(j *copyJob) bool {
	if h.MinMapVersion == nil || !h.isOwn(j) {
		return true
	}
	for version := h.MinMapVersion(); version == 0 || !j.initial && version < j.version; version = h.MinMapVersion() {
		if sleep.For(j.ctx, writersPoll) != nil {
			return false
		}
	}
	if !j.initial {
		_ = sleep.For(j.ctx, state.RequestTime)
	}
	return j.ctx.Err() == nil
}

func (h *Runner) isOwn(j *copyJob) bool {
	return j.member.Node == h.node && j.member.Store == h.store
}

// nextCall waits until the delay has passed or there is another source, and returns the
// next call. It returns false if there will be none.
func (h *Runner) nextCall(j *copyJob, delay time.Duration, last *topology.Node) (Change, bool) {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	for elapsed := delay == 0; ; {
		changed := h.changed.Next()
		change, wait := h.attempt(j, elapsed, last)
		if !wait {
			return change, change.Attempt > 0
		}
		select {
		case <-j.ctx.Done():
			return Change{}, false
		case <-timer.C:
			elapsed = true
		case <-changed:
		}
	}
}

// attempt starts a call if the delay has elapsed or the source has changed. Otherwise
// it returns true for wait. The call uses the newest map. It is zero if the copy is no
// longer needed.
func (h *Runner) attempt(j *copyJob, elapsed bool, last *topology.Node) (change Change, wait bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.wants(j) {
		return change, false
	}
	m := h.newest
	p := &m.Partitions[j.partition]
	if !m.Present(j.member) {
		// It is found again when its node is back.
		h.forget(j)
		return change, false
	}
	source := topology.CopySource(m, p)
	if !j.initial && source == nil || !elapsed && !another(source, last) {
		return change, true
	}
	j.begin()
	change = Change{
		PartitionID: p.ID, Index: p.Index, Epoch: p.Epoch, Version: p.Version, Reason: j.reason,
		CopyTo: *m.Node(j.member.Node), Member: j.member, Attempt: j.calls,
	}
	if !j.initial {
		change.CopyFrom = source
		j.sourceCopy, _ = m.CurrentMember(p, source.ID)
	}
	return change, false
}

// another reports whether there was a previous source, and the current one is another
// node or process.
func another(source, last *topology.Node) bool {
	return last != nil && (source.ID != last.ID || source.Incarnation != last.Incarnation)
}

// dueHooks are the hooks that have not succeeded for a copy yet. copier may be nil.
type dueHooks struct {
	plain  []Hook
	copier Hook
}

// callHooks calls the hooks in parallel and waits for all of them. It returns the hooks that
// failed, and their errors.
func (h *Runner) callHooks(j *copyJob, due dueHooks, change Change) (failed dueHooks, err error) {
	var copierErr error
	var wg sync.WaitGroup
	if due.copier != nil && h.isOwn(j) && change.CopyFrom != nil {
		wg.Go(func() { protect(&copierErr, func() error { return due.copier(j.ctx, change) }) })
	}
	if len(due.plain) > 0 {
		failed.plain, err = h.callPlainHooks(j, due.plain, change)
	}
	wg.Wait()
	if copierErr != nil {
		failed.copier = due.copier
	}
	return failed, errors.Join(err, copierErr)
}

// callPlainHooks calls the hooks of the application. For a copy on this node, it also checks
// that the source has lasted.
func (h *Runner) callPlainHooks(j *copyJob, hooks []Hook, change Change) (failed []Hook, err error) {
	if !h.isOwn(j) || change.CopyFrom == nil {
		return h.callEach(j.ctx, j, hooks, change)
	}
	// After a success, the context lasts as long as that of the copy.
	ctx, cancel := context.WithCancel(j.ctx)
	call := &plainCall{source: *change.CopyFrom, sourceCopy: j.sourceCopy, began: time.Now(), cancel: cancel}
	h.setCall(j, call)
	defer h.setCall(j, nil)
	failed, err = h.callEach(ctx, j, hooks, change)
	if lost := h.checkSource(j, call); lost != nil {
		return hooks, errors.Join(lost, err)
	}
	return failed, err
}

func (h *Runner) setCall(j *copyJob, call *plainCall) {
	h.mu.Lock()
	defer h.mu.Unlock()
	j.call = call
	if call != nil {
		h.cancelIfSourceLost(j)
	}
}

// callEach calls the hooks in parallel and waits for all of them. If their return
// acknowledges the copy, it also waits for the goroutines that they have started. It
// returns the hooks that failed, and their errors.
func (h *Runner) callEach(ctx context.Context, j *copyJob, hooks []Hook, change Change) ([]Hook, error) {
	acknowledges := h.Acknowledge != nil && h.isOwn(j) && change.CopyFrom != nil
	errs := make([]error, len(hooks))
	watches := make([]*spawned.Watch, len(hooks))
	var wg sync.WaitGroup
	for i, hook := range hooks {
		wg.Go(func() {
			own := change
			if change.CopyFrom != nil {
				source := *change.CopyFrom
				own.CopyFrom = &source
			}
			call := func(ctx context.Context) {
				protect(&errs[i], func() error { return hook(ctx, own) })
			}
			switch {
			case acknowledges:
				watches[i] = h.application.Watch(j.unexplained)
				watches[i].Run(ctx, call)
			case h.Acknowledge != nil:
				// A watch without the execution trace must not suspect this call's goroutines.
				spawned.Detach(func() { call(ctx) })
			default:
				call(ctx)
			}
		})
	}
	wg.Wait()
	if acknowledges {
		ambiguous := h.awaitGoroutines(j, watches)
		for i, w := range watches {
			if errs[i] == nil && slices.Contains(ambiguous, w) {
				errs[i] = errAmbiguous
			}
		}
	}
	var failed []Hook
	for i, err := range errs {
		if err != nil {
			failed = append(failed, hooks[i])
		}
	}
	return failed, errors.Join(errs...)
}

// protect calls a hook and stores its error. A panic and the end of the goroutine are errors too.
func protect(err *error, hook func() error) {
	*err = errors.New("hook ended its goroutine instead of returning")
	defer func() {
		if r := recover(); r != nil {
			*err = fmt.Errorf("hook panicked: %v\n%s", r, debug.Stack())
		}
	}()
	*err = hook()
}

// returned records the outcome of a call. It returns false if the copy is no longer
// needed.
func (h *Runner) returned(j *copyJob, err error) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	j.finish(err)
	return j.ctx.Err() == nil && (err == nil || h.wants(j))
}

// completed acknowledges a copy whose hooks have succeeded, unless the runner was
// stopped.
func (h *Runner) completed(j *copyJob) {
	own := h.isOwn(j)
	h.mu.Lock()
	stopped := h.stopped
	if !stopped {
		h.acks.Add(1)
	}
	if j.initial && !stopped {
		if own {
			h.Cursor.complete(j.partition, j.member.Incarnation)
		}
		h.forget(j)
	}
	h.mu.Unlock()
	if stopped {
		return
	}
	defer h.acks.Done()
	if own && !j.initial && h.Acknowledge != nil {
		h.Acknowledge(j.ctx, j.partition, j.member)
	}
}

// Change is clusterkit.PartitionChange, which documents the fields.
type Change struct {
	PartitionID    string
	Index          int
	Epoch, Version uint64
	Reason         string
	CopyFrom       *topology.Node
	CopyTo         topology.Node
	Member         topology.Member
	Attempt        int
}

// Hook copies the data of a partition. After an error, it is called again.
type Hook func(ctx context.Context, change Change) error
