package replicated

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
)

const (
	// updateTimeout limits Update, if the context does not end earlier.
	updateTimeout = 10 * time.Second
	// repeatDelay is the delay before UpdateOnce repeats a command.
	repeatDelay = 50 * time.Millisecond

	// updatePath is where a node receives the commands that other nodes forward.
	updatePath = engine.Path + "replicated/update"
	// maxAnswerBytes limits the answer of another node.
	maxAnswerBytes = 64 << 20
)

// Update executes a command on the partition of the key, at most once, and returns the
// answer of [StateMachine].Apply. It can be called on every node. When it returns
// without an error, all in-sync copies have the command on disk. If the primary has
// died, Update waits up to three seconds for a new one.
//
// The error is [ErrRefused], [ErrInvalid], [ErrUnavailable] or [ErrOutcomeUnknown]. A
// command whose outcome is unknown cannot be repeated safely, except with
// [Store.UpdateOnce].
func (s *Store[S]) Update(ctx context.Context, key string, data []byte) (answer []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	return s.update(ctx, entry{key: key, data: data})
}

// UpdateOnce is [Store.Update] for a request that may be repeated. The id identifies the
// request. For ten minutes, further calls with the same key and id return the answer of
// the first one, and execute nothing. All copies keep these answers in memory.
//
// While the outcome is unknown, UpdateOnce repeats the command for up to ten seconds. If
// it still returns [ErrOutcomeUnknown], call it again with the same id.
func (s *Store[S]) UpdateOnce(ctx context.Context, key string, data []byte, id string) (answer []byte, err error) {
	if id == "" {
		return nil, fmt.Errorf("%w: id: must not be empty", ErrInvalid)
	}
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	for unknown := error(nil); ; {
		answer, err := s.update(ctx, entry{key: key, id: id, data: data})
		switch {
		case errors.Is(err, ErrOutcomeUnknown):
			unknown = err
		case unknown == nil || !errors.Is(err, ErrUnavailable):
			return answer, err
		}
		select {
		case <-time.After(repeatDelay):
		case <-ctx.Done():
			return nil, unknown
		}
	}
}

// update executes a command on the primary, wherever that is.
func (s *Store[S]) update(ctx context.Context, c entry) ([]byte, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	a, err := s.executeAt(ctx, c, s.forward)
	switch {
	case err != nil:
		return nil, err
	case a.Refused:
		return nil, fmt.Errorf("%w: %s", ErrRefused, a.Refusal)
	default:
		return a.Data, nil
	}
}

// executeAt executes a command. If another node is the primary, it calls forward.
func (s *Store[S]) executeAt(ctx context.Context, c entry, forward func(context.Context, *engine.Route, entry) (answer, error)) (a answer, err error) {
	route, err := s.route(ctx, c.key)
	if err != nil {
		return a, err
	}
	for route.Next() {
		if route.Replica != nil {
			a, err = s.execute(ctx, route.Replica, c)
		} else {
			a, err = forward(ctx, &route, c)
		}
		if !route.Again(err) {
			return a, err
		}
	}
	return answer{}, unavailable(&route, err)
}

var errNoMap = errors.New("this node has no cluster map yet: it has not joined, or most nodes are down")

// route returns the attempts to reach the primary of a key. It waits until this node
// knows the cluster.
func (s *Store[S]) route(ctx context.Context, key string) (engine.Route, error) {
	retries := s.node.Retries(ctx)
	for retries.Next() {
		part, err := s.ck.PartitionIndex([]byte(key))
		if err == nil {
			return s.node.Route(ctx, part), nil
		}
		retries.Again(errNoMap)
	}
	return engine.Route{}, fmt.Errorf("%w: %w", ErrUnavailable, errNoMap)
}

// unavailable returns the error of a request whose attempts have ended. last is the error of the
// last attempt.
func unavailable(route *engine.Route, last error) error {
	if stopped, ok := errors.AsType[*stoppedError](last); ok {
		return fmt.Errorf("%w: %w", ErrUnavailable, stopped)
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, route.Err())
}

// execute executes a command on this node, which is the primary.
func (s *Store[S]) execute(ctx context.Context, r *engine.Replica, c entry) (answer, error) {
	if err := s.node.CheckRoom(r.ID(), engine.ForData); err != nil {
		return answer{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	epoch := r.Serving()
	if s.machines.Busy() || epoch == 0 {
		return answer{}, engine.ErrNotServing
	}
	m, _ := r.State().(*machine[S]) // it comes from Attach
	return m.execute(ctx, epoch, c)
}

// forward sends a command to the primary on another node.
func (s *Store[S]) forward(ctx context.Context, to *engine.Route, c entry) (answer, error) {
	ctx, done, err := s.node.Forwarding(ctx, to.Partition)
	if err != nil {
		return answer{}, err
	}
	defer done()
	url := "http://" + to.Primary.IP + updatePath + "?cluster=" + s.ck.Map().ClusterUUID
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(c.encode()))
	if err != nil {
		return answer{}, &engine.NotExecuted{Cause: err}
	}
	resp, body, err := s.machines.client.Do(req, maxAnswerBytes+1)
	switch {
	case errors.Is(err, engine.ErrOutcomeUnknown):
		return answer{}, fmt.Errorf("%w: the primary at %s did not answer", ErrOutcomeUnknown, to.Primary.IP)
	case err != nil:
		return answer{}, err
	case len(body) > maxAnswerBytes:
		return answer{}, fmt.Errorf("the command was executed, but its answer is longer than %d bytes", maxAnswerBytes)
	case resp.StatusCode == http.StatusOK:
		return answer{Data: body}, nil
	case resp.StatusCode == http.StatusConflict:
		return answer{Refused: true, Refusal: string(body)}, nil
	case resp.StatusCode == http.StatusServiceUnavailable, resp.StatusCode == http.StatusBadRequest:
		return answer{}, &engine.NotExecuted{Cause: errors.New(string(bytes.TrimSpace(body)))}
	default:
		return answer{}, fmt.Errorf("%w: the primary at %s answered %s", ErrOutcomeUnknown, to.Primary.IP, resp.Status)
	}
}

// serveUpdate executes a command that another node has forwarded.
func (s *Store[S]) serveUpdate(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxDataBytes+3*MaxKeyBytes))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	c, err := decodeEntry(body)
	if c.outcome = (outcome{}); err == nil {
		err = c.check()
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), updateTimeout)
	defer cancel()
	a, err := s.executeAt(ctx, c, func(_ context.Context, to *engine.Route, _ entry) (answer, error) {
		return answer{}, fmt.Errorf("%w: %s is the primary now", ErrUnavailable, to.Primary.ID)
	})
	if a.Refused {
		w.WriteHeader(http.StatusConflict)
		a.Data = []byte(a.Refusal)
	}
	WriteHTTP(w, a.Data, err)
}
