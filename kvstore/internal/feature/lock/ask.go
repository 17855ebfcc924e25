package lock

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file sends a [question] about a lock's waiters to the node that keeps their queue, which is the
// primary of the lock's key.

// unreachablePause is how long a waiter pauses after it has not reached the primary, unless another
// primary takes over. Without it, the attempts of thousands of waiters would slow the failover down.
const unreachablePause = 500 * time.Millisecond

var (
	errStopping = api.Errorf(api.CodeUnavailable, "this node stops: wait for the lock on another node")
	errDeposed  = errors.New("it is no longer the primary")
)

// ask sends a [question] to the queue of a lock, and returns the answer. If the primary fails, it waits
// for the next one and asks again. The error is of package api.
func (l *Locks) ask(ctx context.Context, q question) (answer, error) {
	var a answer
	err := l.withPrimary(ctx, string(q.Name), func(target *engine.Route) (err error) {
		a, err = l.askOnce(ctx, target, q)
		if err != nil && q.Wait > 0 && !isFinal(err) {
			_ = sleep.For(ctx, l.core.Waiters.Jitter()) // if the context has ended, withPrimary stops
		}
		// After an error, withPrimary repeats this function, but only for a few seconds. So a
		// repetition asks for an answer at once, and does not wait for the lock. A caller that has time
		// left calls ask again.
		q.Wait = 0
		return err
	})
	return a, err
}

// withPrimary calls attempt with the current primary of a lock. After an error, it looks the primary
// up and tries again for a few seconds, unless [isFinal] says that this is of no use. The error is of
// package api.
func (l *Locks) withPrimary(ctx context.Context, name string, attempt func(*engine.Route) error) error {
	partition, err := l.core.Router.Partition(key(name))
	if err != nil {
		return err
	}
	target := l.core.Engine.Route(ctx, partition)
	for target.Next() {
		err := attempt(&target)
		if err == nil || isFinal(err) {
			return err
		}
		target.Again(&peer.NotExecuted{Cause: err})
	}
	return api.Errorf(api.CodeUnavailable, "%v", target.Err())
}

// isFinal reports whether an error should go to the client, and not cause another attempt. That is so
// if this node stops, if there are too many waiters, and for each error of package api other than
// "unavailable".
func isFinal(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	if !ok {
		return false
	}
	crowded := e.Details["limit"] != ""
	return e == errStopping || crowded || e.Code != api.CodeUnavailable
}

// askOnce sends a [question] to the primary that target has found, and gives up if the partition gets
// another one. This node answers itself if it is that primary.
func (l *Locks) askOnce(ctx context.Context, target *engine.Route, q question) (answer, error) {
	var stopping <-chan struct{}
	if q.Wait > 0 {
		stopping = l.waitsAllowed.Done()
	}

	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	following.Go(func() { cancel(l.awaitEnd(ctx, target, stopping)) })

	if target.Replica != nil {
		return l.serve(ctx, target, q)
	}
	if q.Wait == 0 {
		defer trace.From(ctx).SinceOn(trace.Forward, target.Primary.ID, time.Now())
	}
	a, err := l.send(ctx, target.Primary.IP, q)
	if q.Action == actionJoin && errors.As(err, new(*peer.NotExecuted)) {
		_ = sleep.For(ctx, unreachablePause) // the context is checked below
	}
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return a, err
}

// awaitEnd blocks until a call to the primary in target should be cancelled, and returns the reason.
// That is [errDeposed] if the partition has got another primary, or [errStopping] if stopping is
// closed. It returns nil when the context ends.
func (l *Locks) awaitEnd(ctx context.Context, target *engine.Route, stopping <-chan struct{}) error {
	for {
		rolesChanged := l.core.Engine.Changed()
		primary := l.core.Cluster.Map().Partitions[target.Partition.Index].Primary
		if primary != target.Primary.ID {
			return errDeposed
		}
		select {
		case <-rolesChanged:
		case <-stopping:
			return errStopping
		case <-ctx.Done():
			return nil
		}
	}
}

// asPrimary serves the call of another node. It calls attempt once if this node is the primary of the
// lock, and otherwise returns [errDeposed].
func (l *Locks) asPrimary(ctx context.Context, name string, attempt func(*engine.Route) error) error {
	if !l.requests.Enter() {
		return errStopping
	}
	defer l.requests.Leave()
	partition, err := l.core.Router.Partition(key(name))
	if err != nil {
		return err
	}
	target := l.core.Engine.Route(ctx, partition)
	found := target.Next()
	if !found || target.Replica == nil {
		return errDeposed
	}
	return attempt(&target)
}
