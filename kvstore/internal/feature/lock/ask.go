package lock

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file brings a question to the node that keeps the queue.

// unreachablePause is how long a waiter pauses after it has not reached the primary, unless another
// primary takes over. Without it, the attempts of thousands of waiters would slow the failover down.
const unreachablePause = 500 * time.Millisecond

var (
	errStopping = api.Errorf(api.CodeUnavailable, "this node stops: wait for the lock on another node")
	errDeposed  = errors.New("it is no longer the primary")
)

// ask returns the answer of the queue, and waits for a failover if necessary. The error is of
// package api.
func (l *Locks) ask(ctx context.Context, q question) (answer, error) {
	var a answer
	err := l.withPrimary(ctx, string(q.Name), func(target *engine.Route) (err error) {
		a, err = l.askOnce(ctx, target, q)
		if err != nil && q.Wait > 0 && !isFinal(err) {
			_ = sleep(ctx, l.core.Waiters.Jitter()) // the route notices the end of the context
		}
		q.Wait = 0 // the time of a route is for finding the primary
		return err
	})
	return a, err
}

// withPrimary calls attempt with the primary of a lock, until it succeeds or its error is final. The
// error is of package api.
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

// isFinal reports whether asking again would be of no use to the client.
func isFinal(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	if !ok {
		return false
	}
	crowded := e.Details["limit"] != ""
	return e == errStopping || crowded || e.Code != api.CodeUnavailable
}

// askOnce asks the primary that a route has found.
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

	if target.Replica != nil || target.Primary.Protocol < protocol.LockQueues {
		return l.serve(ctx, target, q)
	}
	a, err := l.send(ctx, target.Primary.IP, q)
	if q.Action == actionJoin && errors.As(err, new(*peer.NotExecuted)) {
		_ = sleep(ctx, unreachablePause) // the context is checked below
	}
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return a, err
}

// awaitEnd returns the reason to stop waiting for the primary of a route.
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

// asPrimary calls attempt once, if this node is the primary of a lock.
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
