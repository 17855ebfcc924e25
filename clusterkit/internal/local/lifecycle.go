package local

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// This file orders the start, the failure and the stop of a node.

// Lifecycle is the state of one node between its creation and its stop. Its methods may be called
// concurrently.
//
//	         Start            Halt               TearDown
//	created -------> started ------> stopping ------------> stopped
//	   |                |               ^
//	   |                | Fail          |
//	   |                v               | Halt
//	   |              failed -----------+
//	   +--------------------------------+
//
// A failed node is no longer part of the cluster, but runs until the application stops it. Three
// contexts end along these steps:
//
//	context    ends with
//	Starting   AbortStart or Halt, so that a stop does not wait for a start
//	InCluster  Fail
//	Running    TearDown, which also ends the other two
type Lifecycle struct {
	running, starting, inCluster context.Context
	stop, abortStart, leave      context.CancelFunc
	// goroutines counts those of the node, except for those that wait for Raft.
	goroutines sync.WaitGroup
	changed    wait.Broadcast

	// lock has one slot, which a start or a stop holds.
	lock              chan struct{}
	started, stopping atomic.Bool
	// portsClosed is set when a stopping node has finished its last HTTP request.
	portsClosed atomic.Bool

	tearDown    sync.Once
	tearDownErr error

	// done is closed once, after cause is set.
	done     chan struct{}
	doneOnce sync.Once
	cause    atomic.Pointer[error]
}

// NewLifecycle returns the lifecycle of a node that is not started yet.
func NewLifecycle() *Lifecycle {
	l := &Lifecycle{lock: make(chan struct{}, 1), done: make(chan struct{})}
	l.running, l.stop = context.WithCancel(context.Background())
	l.starting, l.abortStart = context.WithCancel(l.running)
	l.inCluster, l.leave = context.WithCancel(l.running)
	return l
}

// Running returns a context that ends when the node stops.
func (l *Lifecycle) Running() context.Context { return l.running }

// Starting returns a context that ends when a start must be aborted.
func (l *Lifecycle) Starting() context.Context { return l.starting }

// InCluster returns a context that ends when the node can no longer be part of the cluster.
func (l *Lifecycle) InCluster() context.Context { return l.inCluster }

// Go runs a function in a goroutine for which [Lifecycle.Wait] waits.
func (l *Lifecycle) Go(f func()) { l.goroutines.Go(f) }

// Wait waits for the functions of [Lifecycle.Go].
func (l *Lifecycle) Wait() { l.goroutines.Wait() }

// Start calls run, unless the node was started or stopped before. No stop overlaps with run.
func (l *Lifecycle) Start(run func() error) error {
	l.lock <- struct{}{}
	defer func() { <-l.lock }()
	switch {
	case l.stopping.Load():
		return fault.ErrStopped
	case l.started.Load():
		return errors.New("clusterkit is already started")
	}
	l.started.Store(true)
	return run()
}

// IsStarted reports whether a start has begun.
func (l *Lifecycle) IsStarted() bool { return l.started.Load() }

// BeginStop ends all roles of the node, and rejects any later start.
func (l *Lifecycle) BeginStop() { l.stopping.Store(true) }

// AbortStart ends the context of [Lifecycle.Starting], so a start in progress returns soon.
func (l *Lifecycle) AbortStart() { l.abortStart() }

// IsStopping reports whether a stop has begun.
func (l *Lifecycle) IsStopping() bool { return l.stopping.Load() }

// IsActive reports whether the node has neither begun to stop nor ended.
func (l *Lifecycle) IsActive() bool { return !l.stopping.Load() && l.cause.Load() == nil }

// Halt calls a function that stops the node. It first aborts a start that is in progress.
func (l *Lifecycle) Halt(ctx context.Context, how func() error) error {
	l.BeginStop()
	l.abortStart()
	select {
	case l.lock <- struct{}{}:
	default: // a free lock is taken even if the context has ended
		select {
		case l.lock <- struct{}{}:
		case <-ctx.Done():
			return fmt.Errorf("another start or stop of this node has not finished: %w", ctx.Err())
		}
	}
	defer func() { <-l.lock }()
	return how()
}

// TearDown ends all contexts, calls release, and closes Done. Later calls only return the same error.
func (l *Lifecycle) TearDown(release func() error) error {
	l.tearDown.Do(func() {
		l.BeginStop()
		l.stop()
		l.tearDownErr = release()
		l.End(fault.ErrStopped)
	})
	return l.tearDownErr
}

// MarkPortsClosed records that the node has finished its last HTTP request.
func (l *Lifecycle) MarkPortsClosed() { l.portsClosed.Store(true) }

// HasClosedPorts reports whether [Lifecycle.MarkPortsClosed] was called.
func (l *Lifecycle) HasClosedPorts() bool { return l.portsClosed.Load() }

// End closes Done, which tells the application to stop the node. The first cause stays.
func (l *Lifecycle) End(cause error) {
	l.doneOnce.Do(func() {
		l.cause.Store(&cause)
		close(l.done)
		l.Notify()
	})
}

// Fail is like [Lifecycle.End], and also ends the node's work in the cluster. It does not block.
func (l *Lifecycle) Fail(cause error) {
	l.End(cause)
	l.leave()
}

// Done returns the channel that [Lifecycle.End] closes.
func (l *Lifecycle) Done() <-chan struct{} { return l.done }

// Err returns the cause of [Lifecycle.End], or nil.
func (l *Lifecycle) Err() error {
	if cause := l.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}

// HasLeft reports whether the node has ended because it has left the cluster.
func (l *Lifecycle) HasLeft() bool { return errors.Is(l.Err(), fault.ErrLeft) }

// Notify announces that the map, the lease or a role of the node may have changed.
func (l *Lifecycle) Notify() { l.changed.Notify() }

// Changed returns a channel that the next [Lifecycle.Notify] closes.
func (l *Lifecycle) Changed() <-chan struct{} { return l.changed.Next() }

// Await waits for a condition on the map and the lease. It returns the error of the context, or
// that of [Lifecycle.Err] if the node ends first.
func (l *Lifecycle) Await(ctx context.Context, condition func() bool) error {
	for {
		changed := l.Changed()
		if condition() {
			return nil
		}
		select {
		case <-l.done:
			return l.Err()
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}
