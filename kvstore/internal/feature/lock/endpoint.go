package lock

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// maxQuestionWait is how long one call may wait in a lock's queue. A client that waits longer
	// needs several calls. A node that hangs makes no further call, so its waiters leave the queue
	// soon after this time.
	maxQuestionWait = 20 * time.Second
	// answerTimeout is how long a node waits for the answer of a queue, in addition to
	// [question.Wait].
	answerTimeout = engine.RouteTimeout
	// maxMessage limits the size of a [question], a [bid] and their answers, in bytes. All valid ones
	// are smaller.
	maxMessage = 16 << 10
)

// action says what a [question] asks a lock's queue to do.
type action string

const (
	// actionJoin adds the waiter to the queue, or keeps it there, and waits until it may try to take
	// the lock.
	actionJoin action = "join"
	// actionTry asks whether the client may try to take the lock now, without joining the queue. It
	// may only if the lock is free and the queue is empty.
	actionTry action = "try"
	// actionLeave removes the waiter from the queue.
	actionLeave action = "leave"
	// actionCount asks for the number of waiters.
	actionCount action = "count"
)

// question is a call to the queue of a lock's waiters, such as "add this waiter to the queue of the
// lock Name, and answer when it is its turn, or after Wait". It changes no stored data, so it can
// always be repeated.
type question struct {
	Action action        `json:"action"`
	Name   []byte        `json:"name"`
	Waiter waiter        `json:"waiter"`
	Wait   time.Duration `json:"wait"`
}

// answer is what a lock's queue replies to a [question].
type answer struct {
	Ticket Ticket `json:"ticket"`
	// Turn is set if the lock is free and no other client is ahead, so that the caller may try to take
	// it.
	Turn bool `json:"turn"`
	// Repeated is set if the partition remembers an answer for the waiter's request ID. The caller
	// then need not wait for its turn: repeating the write returns that answer. If it waited, it might
	// wait for a lock that it holds itself.
	Repeated bool       `json:"repeated"`
	Waiters  int        `json:"waiters"`
	Error    *api.Error `json:"error,omitempty"`
}

// queueEndpoint is where nodes ask the queues of other nodes. The errors of the queue travel in
// the answer.
var queueEndpoint = peer.Endpoint[question, answer]{
	Method:           http.MethodPost,
	Path:             engine.Path + "locks",
	Question:         peer.JSON[question](),
	Answer:           peer.JSON[answer](),
	MaxQuestionBytes: maxMessage,
	MaxAnswerBytes:   maxMessage,
	Lane:             peer.Shared,
	ReadOnly:         true,
}

// bidEndpoint is where a node sends an attempt to take a lock, a [bid], to the lock's primary. Unlike
// a call of [queueEndpoint], a call whose answer is lost may have taken the lock.
var bidEndpoint = peer.Endpoint[bid, outcome]{
	Method:           http.MethodPost,
	Path:             engine.Path + "lock-bids",
	Question:         peer.JSON[bid](),
	Answer:           peer.JSON[outcome](),
	MaxQuestionBytes: maxMessage,
	MaxAnswerBytes:   maxMessage,
	Lane:             peer.Shared,
}

// PeerRoutes adds the routes on which other nodes ask the queues of this node, and bid for its locks.
func (l *Locks) PeerRoutes(mux *http.ServeMux) {
	mux.Handle(queueEndpoint.Pattern(), queueEndpoint.Serve(l.answerPeer))
	mux.Handle(bidEndpoint.Pattern(), bidEndpoint.Serve(l.answerBid))
}

// send sends a [question] to the lock's queue on the node with this address.
func (l *Locks) send(ctx context.Context, addr string, q question) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, q.Wait+answerTimeout)
	defer cancel()
	a, err := queueEndpoint.Call(ctx, l.core.Engine.Peers(), addr, q)
	if a.Error != nil {
		return a, a.Error
	}
	return a, err
}

// answerPeer answers the [question] of another node. It returns any error as part of the answer.
func (l *Locks) answerPeer(ctx context.Context, q question) (answer, error) {
	q.Wait = min(q.Wait, maxQuestionWait)
	var a answer
	err := l.asPrimary(ctx, string(q.Name), func(target *engine.Route) (err error) {
		a, err = l.askOnce(ctx, target, q)
		return err
	})
	a.Error = asAPIError(err)
	return a, nil
}

// sendBid sends a [bid] to the primary that target has found. The error is [api.ErrOutcomeUnknown] if
// the bid may have taken the lock, but its answer is lost.
func (l *Locks) sendBid(ctx context.Context, target *engine.Route, b bid) (outcome, error) {
	ctx, done, err := l.core.Engine.Forwarding(ctx, target.Partition)
	if err != nil {
		return outcome{}, err
	}
	defer done()
	began := time.Now()
	o, err := bidEndpoint.Call(ctx, l.core.Engine.Peers(), target.Primary.IP, b)
	trace.From(ctx).AddExplained(trace.Cause{Kind: trace.Forward, Node: target.Primary.ID}, time.Since(began), o.Waits)
	switch {
	case errors.Is(err, peer.ErrOutcomeUnknown), peer.StatusOf(err) == http.StatusInternalServerError:
		return o, errInDoubt(b.name())
	case o.Queue.Error != nil:
		return o, o.Queue.Error
	default:
		return o, err
	}
}

// answerBid executes a [bid] that another node has sent. It returns any error as part of the outcome.
func (l *Locks) answerBid(ctx context.Context, b bid) (outcome, error) {
	var helper trace.Helper
	helper.Start(l.core.Clients.Detail())
	ctx, cancel := context.WithCancel(trace.With(ctx, &helper.Request))
	defer cancel()
	stop := context.AfterFunc(l.running, cancel)
	defer stop()

	var o outcome
	err := l.asPrimary(ctx, b.name(), func(target *engine.Route) (err error) {
		o, err = l.serveBid(ctx, target, b)
		return err
	})
	o.Queue.Error = asAPIError(err)
	_, o.Waits = helper.Explain()
	return o, nil
}

// asAPIError converts an error so that it can be sent to another node, and returns nil for nil. An
// error that is not of package api becomes "unavailable", because such errors occur here only before
// anything is written.
func asAPIError(err error) *api.Error {
	if err == nil {
		return nil
	}
	if known, ok := errors.AsType[*api.Error](err); ok {
		return known
	}
	return api.Errorf(api.CodeUnavailable, "%v", err)
}
