package lock

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// maxQuestionWait limits the wait of one question. A node that hangs loses its places after that.
	maxQuestionWait = 20 * time.Second
	// answerTimeout is how long another node may take beyond the wait.
	answerTimeout = engine.RouteTimeout
	// maxMessage is more than the size of a question, a bid, or their answers.
	maxMessage = 16 << 10
)

// action is the subject of a question.
type action string

const (
	// actionJoin takes or keeps a place, and waits for the turn.
	actionJoin action = "join"
	// actionTry asks for a turn without a place. It gets one only if the lock is free, and the
	// queue is empty.
	actionTry   action = "try"
	actionLeave action = "leave"
	actionCount action = "count"
)

// question is a request to a queue. It changes no stored data, so it can always be repeated.
type question struct {
	Action action        `json:"action"`
	Name   []byte        `json:"name"`
	Waiter waiter        `json:"waiter"`
	Wait   time.Duration `json:"wait"`
}

// answer is the answer of a queue.
type answer struct {
	Ticket Ticket `json:"ticket"`
	// Turn allows the caller to try to take the lock.
	Turn bool `json:"turn"`
	// Repeated is set if the request ID was executed before. The caller then needs no turn.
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

// bidEndpoint is where nodes send bids to the primary. It is like queueEndpoint, but a call without an
// answer may have taken the lock.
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

// send asks another node.
func (l *Locks) send(ctx context.Context, addr string, q question) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, q.Wait+answerTimeout)
	defer cancel()
	a, err := queueEndpoint.Call(ctx, l.core.Engine.Peers(), addr, q)
	if a.Error != nil {
		return a, a.Error
	}
	return a, err
}

// answerPeer answers the question of another node. It returns any error as part of the answer.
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

// sendBid sends a bid to the primary of a route. The error is [api.ErrOutcomeUnknown] if the bid may
// have written.
func (l *Locks) sendBid(ctx context.Context, target *engine.Route, b bid) (outcome, error) {
	ctx, done, err := l.core.Engine.Forwarding(ctx, target.Partition)
	if err != nil {
		return outcome{}, err
	}
	defer done()
	o, err := bidEndpoint.Call(ctx, l.core.Engine.Peers(), target.Primary.IP, b)
	switch {
	case errors.Is(err, peer.ErrOutcomeUnknown), peer.StatusOf(err) == http.StatusInternalServerError:
		return o, errInDoubt(b.name())
	case o.Queue.Error != nil:
		return o, o.Queue.Error
	default:
		return o, err
	}
}

// answerBid executes the bid of another node. It returns any error as part of the outcome.
func (l *Locks) answerBid(ctx context.Context, b bid) (outcome, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(l.running, cancel)
	defer stop()

	var o outcome
	err := l.asPrimary(ctx, b.name(), func(target *engine.Route) (err error) {
		o, err = l.serveBid(ctx, target, b)
		return err
	})
	o.Queue.Error = asAPIError(err)
	return o, nil
}

// asAPIError returns an error in the form in which it travels, or nil for nil. Errors of other packages
// mean that nothing was executed.
func asAPIError(err error) *api.Error {
	if err == nil {
		return nil
	}
	if known, ok := errors.AsType[*api.Error](err); ok {
		return known
	}
	return api.Errorf(api.CodeUnavailable, "%v", err)
}
