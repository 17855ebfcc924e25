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
	// maxRound limits the wait of one question. A node that hangs loses its places after that.
	maxRound = 20 * time.Second
	// answerTimeout is how long another node may take beyond the wait.
	answerTimeout = engine.RouteTimeout
	// maxMessage is more than the size of a question or an answer.
	maxMessage = 16 << 10
)

// action is the subject of a question.
type action string

const (
	// actionJoin takes or keeps a place, and waits for the turn.
	actionJoin action = "join"
	// actionTry asks for a turn without a place. It gets one only if the queue is empty.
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

// queueEndpoint is where nodes ask the queues of other nodes. Its lane has no limit of connections,
// because a waiter that waited for one would be passed over. The errors of the queue travel in
// the answer.
var queueEndpoint = peer.Endpoint[question, answer]{
	Method:           http.MethodPost,
	Path:             engine.Path + "locks",
	Question:         peer.JSON[question](),
	Answer:           peer.JSON[answer](),
	MaxQuestionBytes: maxMessage,
	MaxAnswerBytes:   maxMessage,
	Lane:             peer.Long,
	ReadOnly:         true,
}

// PeerRoutes adds the route on which other nodes ask the queues of this node.
func (l *Locks) PeerRoutes(mux *http.ServeMux) {
	mux.Handle(queueEndpoint.Pattern(), queueEndpoint.Serve(l.answerPeer))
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
	q.Wait = min(q.Wait, maxRound)
	a, err := l.askLocal(ctx, q)
	if known, ok := errors.AsType[*api.Error](err); ok {
		a.Error = known
	} else if err != nil {
		a.Error = api.Errorf(api.CodeUnavailable, "%v", err)
	}
	return a, nil
}
