package blocking

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/internal/peer/multiplex"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file carries the three calls of a waiter to a primary: take, wait and leave.

const (
	// maxWaitCall limits one wait. It is long, so that thousands of waiters cause little work. The places of
	// a node that hangs end with its connection.
	maxWaitCall = 5 * time.Minute
	// takeTime covers the two requests of a take, and its wait for others.
	takeTime = 2*requestTime + turnTime + time.Second
	// maxMessage is more than the keys of a command or a popped element take in JSON.
	maxMessage = 2 * command.MaxRequestBytes
)

type takeQuestion struct {
	Place placeID        `json:"place"`
	Key   []byte         `json:"key"`
	Type  valuetype.Type `json:"type"`
	// Request is the pop with its ID, as package message encodes it.
	Request []byte `json:"request"`
	// Begins is set if the pop has not waited yet. Release 0.3.0 says that with the cycle 0.
	Begins bool `json:"begins,omitempty"`
}

type takeAnswer struct {
	// Answer is the reply or the error, as package message encodes it.
	Answer []byte `json:"answer"`
}

type waitQuestion struct {
	Place    placeID        `json:"place"`
	Arrival  arrival        `json:"arrival"`
	Database int            `json:"db"`
	Keys     [][]byte       `json:"keys"`
	Type     valuetype.Type `json:"type"`
	// Versions are those that a reader of streams has seen.
	Versions []string `json:"versions,omitempty"`
	// Lasts limits the wait. Release 0.3.0 leaves it out.
	Lasts time.Duration `json:"lasts,omitempty"`
	// Untried is set if the pop has not looked at these keys yet.
	Untried bool `json:"untried,omitempty"`
}

// waitAnswer is empty if the waiter should ask again.
type waitAnswer struct {
	// Turn is the key from which the waiter may pop now.
	Turn []byte `json:"turn,omitempty"`
	// Written is set if a stream may have another version.
	Written bool `json:"written,omitempty"`
	// Exists is set if a pop that is untried has a key that exists.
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
	// The acknowledgement of a wait says that its keys had no element.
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
		return takeAnswer{Answer: message.AppendAnswer(nil, nil, ErrStopping)}, nil
	}
	defer s.requests.Leave()
	reply, err := s.takeElement(ctx, q)
	return takeAnswer{Answer: message.AppendAnswer(nil, []message.Reply{reply}, err)}, nil
}

func (s *Service) answerWait(ctx context.Context, q waitQuestion) (waitAnswer, error) {
	if !s.requests.Enter() {
		return waitAnswer{}, ErrStopping
	}
	defer s.requests.Leave()
	return s.awaitTurn(ctx, q, func() { multiplex.Acknowledge(ctx) })
}

func (s *Service) answerLeave(_ context.Context, id placeID) (struct{}, error) {
	s.lines.leave(id)
	return struct{}{}, nil
}

var errNoAnswer = api.Errorf(api.CodeOutcomeUnknown, "the primary did not answer; an element may have been taken")

// sendTake brings a take to the primary of a route. The error is of package api, or [peer.NotExecuted].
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
	replies, err := message.DecodeAnswer(a.Answer)
	switch {
	case errors.As(err, new(*api.Error)):
		return message.Reply{}, err
	case err != nil || len(replies) != 1:
		return message.Reply{}, errNoAnswer
	default:
		return replies[0], nil
	}
}

// sendWait waits once at a primary. The end of the cycle removes the place, unless the answer is a turn.
// onEmpty is as for [Service.awaitTurn].
func (s *Service) sendWait(cycle context.Context, primary *clusterkit.Node, q waitQuestion, onEmpty func()) (waitAnswer, error) {
	if primary.ID == s.core.ID {
		return s.awaitTurn(cycle, q, onEmpty)
	}
	if primary.Protocol < protocol.SharedCalls {
		return s.waitOnOldPrimary(cycle, primary, q)
	}
	hasOtherWaiter := func() bool { return s.remoteLines.hasWaiter(primary.ID, q) }
	options := multiplex.Options{
		Deferred:         q.Untried && q.Arrival == arrivalNew && hasOtherWaiter(),
		Withdrawn:        cycle.Done(),
		DefersWithdrawal: hasOtherWaiter,
		OnAcknowledged:   onEmpty,
	}
	if options.Deferred {
		q.Arrival = arrivalRejoined // later waiters of other nodes may arrive before it
	}
	s.remoteLines.join(cycle, primary.ID, q)
	defer s.remoteLines.forget(cycle, primary.ID, q)
	return waitEndpoint.CallWith(s.running, s.core.Engine.Peers(), primary.IP, q, options)
}

// sendLeave removes a place. If it fails, the place lapses.
func (s *Service) sendLeave(node *clusterkit.Node, id placeID) {
	if node.ID == s.core.ID {
		s.lines.leave(id)
		return
	}
	_, _ = leaveEndpoint.Call(s.running, s.core.Engine.Peers(), node.IP, id)
}
