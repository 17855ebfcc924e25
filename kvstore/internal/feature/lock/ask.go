package lock

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file brings a question to the node that keeps the queue.

const (
	// Path is where other nodes send their questions.
	Path = engine.Path + "locks"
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
		route.Again(&engine.NotExecuted{Cause: err})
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

// send asks another node.
func (l *Locks) send(ctx context.Context, addr string, q question) (a answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, q.Wait+answerTimeout)
	defer cancel()
	body, err := json.Marshal(q)
	if err != nil {
		return a, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+Path, bytes.NewReader(body))
	if err != nil {
		return a, err
	}
	resp, err := l.peers.RoundTrip(req)
	if err != nil {
		return a, err
	}
	defer resp.Body.Close()
	if err := decode(resp.Body, &a); err != nil {
		return a, fmt.Errorf("unexpected answer %s: %w", resp.Status, err)
	}
	if a.Error != nil {
		return a, a.Error
	}
	return a, nil
}

// decode reads a message to its end. Only then does a server notice that its peer has disconnected.
func decode(r io.Reader, message any) error {
	text, err := io.ReadAll(io.LimitReader(r, maxMessage))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, message)
}

// ServeHTTP answers the question of another node at [Path].
func (l *Locks) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q question
	if err := decode(r.Body, &q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	q.Wait = min(q.Wait, maxRound)
	a, err := l.askHere(r.Context(), q)
	if err != nil && !errors.As(err, &a.Error) {
		a.Error = api.Errorf(api.CodeUnavailable, "%v", err)
	}
	_ = json.NewEncoder(w).Encode(a) // it fails only if the node has disconnected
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
