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
	return a, fmt.Errorf("%w: %w", ErrUnavailable, route.Err())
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

// errInterrupted is the error of a command that was appended by a primary that did not
// execute it.
var errInterrupted = fmt.Errorf("%w: the primary stopped or changed while the command was being replicated", ErrOutcomeUnknown)

// execute appends a command to the log of this node, which is the primary, and waits
// for its answer.
func (s *Store[S]) execute(ctx context.Context, r *engine.Replica, c entry) (answer, error) {
	if err := s.node.CheckRoom(r.ID(), engine.ForData); err != nil {
		return answer{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if s.machines.Busy() || r.Serving() == 0 {
		return answer{}, engine.ErrNotServing
	}
	m, _ := r.State().(*machine[S]) // it comes from Attach
	answered := make(chan result, 1)
	var o engine.Outbox
	r.Lock()
	if s.machines.ctx.Err() != nil {
		r.Unlock()
		return answer{}, fmt.Errorf("%w: the primary stops", ErrUnavailable)
	}
	c.clock = m.now()
	at, err := r.Append(&o, c.encode())
	if err == nil {
		m.waiting[at.LSN] = answered
	}
	r.Unlock()
	s.node.Flush(&o)
	if err != nil {
		return answer{}, err
	}
	select {
	case result := <-answered:
		return result.answer, result.err
	case <-ctx.Done():
		return answer{}, fmt.Errorf("%w: the command was not acknowledged by all in-sync copies in time; it may still be executed", ErrOutcomeUnknown)
	}
}

// View calls f with the state of the key's partition. The state contains every update
// that was acknowledged before the call. f may run concurrently with other functions of
// View. It must not change the state, keep a part of it that later updates change, or
// call a method of the Store. Updates wait until f returns. View returns the error of f.
//
// View works only on the primary of the key. On other nodes, the error is
// [ErrUnavailable]. Use [Store.AtPrimary] to send HTTP requests to the primary.
func (s *Store[S]) View(ctx context.Context, key string, f func(state S) error) error {
	if err := (entry{key: key}).check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	route, err := s.route(ctx, key)
	if err != nil {
		return err
	}
	for route.Next() {
		if route.Replica == nil {
			return fmt.Errorf("%w: %s is the primary of this key: use AtPrimary, so that requests are answered there", ErrUnavailable, route.Primary.ID)
		}
		m, _ := route.Replica.State().(*machine[S]) // it comes from Attach
		if err := m.view(ctx, f); !route.Again(err) {
			return err
		}
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, route.Err())
}

// view calls f when everything that is committed now is executed. The lease shows that
// no other node has committed anything later.
func (m *machine[S]) view(ctx context.Context, f func(S) error) error {
	epoch := m.replica.Serving()
	if epoch == 0 {
		return engine.ErrNotServing
	}
	if !m.replica.Leased(epoch) {
		if err := m.replica.Confirm(ctx, epoch); errors.Is(err, engine.ErrUnconfirmed) {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		} else if err != nil {
			return err
		}
	}
	m.replica.Lock()
	committed := m.replica.Committed()
	m.replica.Unlock()
	if err := m.reach(ctx, committed); err != nil {
		return fmt.Errorf("%w: earlier commands are still being executed: %w", ErrUnavailable, err)
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	return f(m.state)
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
	resp, body, err := s.client.Do(req, maxAnswerBytes+1)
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
	if m := s.ck.Map(); m == nil || r.URL.Query().Get("cluster") != m.ClusterUUID {
		http.Error(w, "this node is of another cluster, or has not joined one", http.StatusServiceUnavailable)
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxDataBytes+3*MaxKeyBytes))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	c, err := decodeEntry(body)
	if err == nil {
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
