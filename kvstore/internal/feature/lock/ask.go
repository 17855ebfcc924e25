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

const (
	// maxRound limits the wait of one question. A node that hangs loses its places after that.
	maxRound = 20 * time.Second
	// answerTimeout is how long another node may take beyond the wait.
	answerTimeout = engine.RouteTimeout
	// maxMessage is more than the size of a question or an answer.
	maxMessage = 16 << 10
)

var (
	errStopping = api.Errorf(api.CodeUnavailable, "this node stops: wait for the lock on another node")
	errDeposed  = errors.New("it is no longer the primary")
)

// ask returns the answer of the queue, and waits for a failover if necessary. The error is of
// package api.
func (l *Locks) ask(ctx context.Context, q question) (answer, error) {
	part, err := l.core.Router.Partition(key(string(q.Name)))
	if err != nil {
		return answer{}, err
	}
	route := l.core.Engine.Route(ctx, part)
	for route.Next() {
		a, err := l.askOnce(ctx, &route, q)
		if err == nil || isFinal(err) {
			return a, err
		}
		route.Again(&peer.NotExecuted{Cause: err})
		q.Wait = 0 // the time of a route is for finding the primary
	}
	return answer{}, api.Errorf(api.CodeUnavailable, "%v", route.Err())
}

// isFinal reports whether asking again would be of no use to the client.
func isFinal(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && (e == errStopping || e.Details["limit"] != "" || e.Code != api.CodeUnavailable)
}

// askOnce asks the primary of the route.
func (l *Locks) askOnce(ctx context.Context, route *engine.Route, q question) (answer, error) {
	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var stopping <-chan struct{}
	if q.Wait > 0 {
		defer l.waiting.Add(-1)
		if l.waiting.Add(1) > int64(l.queues.limit) {
			return answer{}, errCrowded(l.queues.limit)
		}
		stopping = l.open.Done()
	}
	following.Go(func() { cancel(l.awaitEnd(ctx, route, stopping)) })
	if route.Replica != nil || route.Primary.Protocol < protocol.LockQueues {
		return l.serve(ctx, route, q)
	}
	a, err := l.send(ctx, route.Primary.IP, q)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return a, err
}

// awaitEnd returns the reason to stop waiting for the primary of the route.
func (l *Locks) awaitEnd(ctx context.Context, route *engine.Route, stopping <-chan struct{}) error {
	for {
		changed := l.core.Engine.Changed()
		if l.core.Cluster.Map().Partitions[route.Partition.Index].Primary != route.Primary.ID {
			return errDeposed
		}
		select {
		case <-changed:
		case <-stopping:
			return errStopping
		case <-ctx.Done():
			return nil
		}
	}
}

// askHere answers a question if this node is the primary.
func (l *Locks) askHere(ctx context.Context, q question) (answer, error) {
	if !l.enter() {
		return answer{}, errStopping
	}
	defer l.inUse.RUnlock()
	part, err := l.core.Router.Partition(key(string(q.Name)))
	if err != nil {
		return answer{}, err
	}
	route := l.core.Engine.Route(ctx, part)
	if !route.Next() || route.Replica == nil {
		return answer{}, errDeposed
	}
	return l.askOnce(ctx, &route, q)
}
