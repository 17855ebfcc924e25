package blocking

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the three calls that a waiter's node makes to the primary of a key:
//
//   - take: pop an element now, if no earlier waiter needs it.
//   - wait: join the key's [line] of waiters, and answer when this waiter may pop.
//   - leave: remove the waiter from the line.

const (
	// maxWaitCall is how long one call waits at a primary, before the waiter's node has to repeat it.
	// It is long, so that thousands of waiters cause little work. The waiters of a node that hangs do
	// not stay that long: the primary removes them when its connection to that node falls silent.
	maxWaitCall = 5 * time.Minute
	// takeTime is the timeout of a call that pops. The primary reads the key's size, may wait up to
	// [turnTime] for earlier waiters, and then pops. One second is added for the network.
	takeTime = 2*requestTime + turnTime + time.Second
	// maxMessage limits the size of a call and of its answer, in bytes. It is more than the keys of a
	// command or the answer to a small request take in JSON.
	maxMessage = 6 << 20
)

// takeQuestion asks the primary of a key to pop from it for a waiter. See [Service.takeElement].
type takeQuestion struct {
	Place placeID        `json:"place"`
	Key   []byte         `json:"key"`
	Type  valuetype.Type `json:"type"`
	// Request is the pop with its ID, as package message encodes it.
	Request []byte `json:"request"`
	// Begins is set if the command has not waited yet, and tries its keys for the first time. As in
	// Redis, a key of another type is an error only then.
	Begins bool `json:"begins,omitempty"`
}

type takeAnswer struct {
	// Answer is the reply or the error, as package message encodes it.
	Answer []byte `json:"answer"`
}

// waitQuestion asks a primary to add a waiter to the [line] of each of some keys, and to answer when
// the waiter may pop. See [Service.awaitTurn].
type waitQuestion struct {
	Place    placeID        `json:"place"`
	Arrival  arrival        `json:"arrival"`
	Database int            `json:"db"`
	Keys     [][]byte       `json:"keys"`
	Type     valuetype.Type `json:"type"`
	// Versions is set for XREAD. It has the version of each key from before the last read. The primary
	// answers at once if a key has another version by now.
	Versions []string `json:"versions,omitempty"`
	// Lasts is how long the primary waits before it gives an empty answer.
	Lasts time.Duration `json:"lasts,omitempty"`
	// Untried is set if the pop has skipped its first attempt, because the same pop has just timed out
	// (see idle.go). The primary then checks whether that attempt is needed after all, and says so
	// with [waitAnswer.Exists].
	Untried bool `json:"untried,omitempty"`
}

// waitAnswer is the answer to a [waitQuestion]. It is empty if the call has reached its time limit, or
// the primary has removed the waiter. The waiter's node then repeats the call.
type waitAnswer struct {
	// Turn is the key from which the waiter may pop now.
	Turn []byte `json:"turn,omitempty"`
	// Written tells an XREAD that one of its streams may have changed, so that it reads them again.
	Written bool `json:"written,omitempty"`
	// Exists answers a question with [waitQuestion.Untried]. One of the keys exists, so the pop must
	// make the first attempt that it has skipped.
	Exists bool `json:"exists,omitempty"`
}

func (a waitAnswer) isEmpty() bool { return a.Turn == nil && !a.Written && !a.Exists }

var (
	takeEndpoint = peer.Endpoint[takeQuestion, takeAnswer]{
		Method:           http.MethodPost,
		Path:             engine.Path + "blocking/take",
		Question:         peer.JSON[takeQuestion](),
		Answer:           peer.JSON[takeAnswer](),
		MaxQuestionBytes: maxMessage,
		MaxAnswerBytes:   maxMessage,
		Timeout:          takeTime,
		Lane:             peer.Shared,
	}
	// A call of waitEndpoint can get two responses. If the primary finds no element in any of the keys,
	// it says so at once with [peer.Acknowledge]. The answer follows when the wait ends. The
	// waiter needs the first response at its timeout, because it may reply nil only if its keys were
	// really empty.
	waitEndpoint = peer.Endpoint[waitQuestion, waitAnswer]{
		Method:           http.MethodPost,
		Path:             engine.Path + "blocking/wait",
		Question:         peer.JSON[waitQuestion](),
		Answer:           peer.JSON[waitAnswer](),
		MaxQuestionBytes: maxMessage,
		MaxAnswerBytes:   maxMessage,
		Timeout:          maxWaitCall + takeTime,
		Lane:             peer.Shared,
		ReadOnly:         true,
	}
	leaveEndpoint = peer.Endpoint[placeID, struct{}]{
		Method:   http.MethodPost,
		Path:     engine.Path + "blocking/leave",
		Question: peer.JSON[placeID](),
		Timeout:  turnTime,
		Lane:     peer.Shared,
		ReadOnly: true,
	}
)

// PeerRoutes adds the routes for the waiters on other nodes.
func (s *Service) PeerRoutes(mux *http.ServeMux) {
	mux.Handle(takeEndpoint.Pattern(), takeEndpoint.Serve(s.answerTake))
	mux.Handle(waitEndpoint.Pattern(), waitEndpoint.Serve(s.answerWait))
	mux.Handle(leaveEndpoint.Pattern(), leaveEndpoint.Serve(s.answerLeave))
}

func (s *Service) answerTake(ctx context.Context, q takeQuestion) (takeAnswer, error) {
	if !s.requests.Enter() {
		return takeAnswer{Answer: message.AppendResponse(nil, nil, ErrStopping)}, nil
	}
	defer s.requests.Leave()
	reply, err := s.takeElement(ctx, q)
	return takeAnswer{Answer: message.AppendResponse(nil, []message.Reply{reply}, err)}, nil
}

func (s *Service) answerWait(ctx context.Context, q waitQuestion) (waitAnswer, error) {
	if !s.requests.Enter() {
		return waitAnswer{}, ErrStopping
	}
	defer s.requests.Leave()
	return s.awaitTurn(ctx, q, func() { peer.Acknowledge(ctx) })
}

func (s *Service) answerLeave(_ context.Context, id placeID) (struct{}, error) {
	s.lines.leave(id)
	return struct{}{}, nil
}

var errNoAnswer = api.Errorf(api.CodeOutcomeUnknown, "the primary did not answer; an element may have been taken")

// sendTake asks the primary that target has found to pop for a waiter. That may be this node. The
// error is of package api, or [peer.NotExecuted].
func (s *Service) sendTake(target *engine.Route, q takeQuestion) (message.Reply, error) {
	if target.Replica != nil {
		return s.takeElement(s.running, q)
	}
	ctx, done, err := s.core.Engine.Forwarding(s.running, target.Partition)
	if err != nil {
		return message.Reply{}, &peer.NotExecuted{Cause: err}
	}
	defer done()
	a, err := takeEndpoint.Call(ctx, s.core.Engine.Peers(), target.Primary.IP, q)
	if errors.As(err, new(*peer.NotExecuted)) {
		return message.Reply{}, err
	}
	if err != nil {
		return message.Reply{}, errNoAnswer
	}
	replies, err := message.DecodeResponse(a.Answer)
	switch {
	case errors.As(err, new(*api.Error)):
		return message.Reply{}, err
	case err != nil || len(replies) != 1:
		return message.Reply{}, errNoAnswer
	default:
		return replies[0], nil
	}
}

// sendWait makes one call that waits at a primary, which may be this node, until the waiter may pop.
// Cancelling the context removes the waiter there. The primary may already have allowed it to pop,
// though. sendWait then still returns that answer, and the caller must pop or call
// [Service.sendLeave]. onEmpty is called if the primary finds all keys without an element.
func (s *Service) sendWait(cycle context.Context, primary *clusterkit.Node, q waitQuestion, onEmpty func()) (waitAnswer, error) {
	if primary.ID == s.core.ID {
		return s.awaitTurn(cycle, q, onEmpty)
	}
	hasOtherWaiter := func() bool { return s.remoteLines.hasWaiter(primary.ID, q) }
	options := peer.WaitOptions{
		Deferred:         q.Untried && q.Arrival == arrivalNew && hasOtherWaiter(),
		Withdrawn:        cycle.Done(),
		DefersWithdrawal: hasOtherWaiter,
		OnAcknowledged:   onEmpty,
	}
	if options.Deferred {
		// The call is sent late, so waiters that begin later on other nodes may reach the primary first.
		// Entering by its [ticket] keeps this one ahead of them.
		q.Arrival = arrivalRejoined
	}
	s.remoteLines.join(cycle, primary.ID, q)
	defer s.remoteLines.forget(cycle, primary.ID, q)
	return waitEndpoint.CallWith(s.running, s.core.Engine.Peers(), primary.IP, q, options)
}

// sendLeave tells a primary that a waiter will not pop, so that the next one can. It ignores errors,
// because the primary also removes a waiter that does not pop within [turnTime].
func (s *Service) sendLeave(node *clusterkit.Node, id placeID) {
	if node.ID == s.core.ID {
		s.lines.leave(id)
		return
	}
	_, _ = leaveEndpoint.Call(s.running, s.core.Engine.Peers(), node.IP, id)
}
