package blocking

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has what the primary of a key does for a waiting command. It reads and writes the key
// through the router, like any client. So if this node is no longer the primary, the requests go to
// the new one, and only the order of the waiters can be wrong.

// requestTime is the timeout of each request that this package passes to the router. It can be short,
// because a command that waits repeats a request that has timed out.
const requestTime = 2 * time.Second

// The two replies of [Service.takeElement] that have no element. foundEmpty says that the key had
// none. leftToOthers says that earlier waiters need all its elements.
var (
	foundEmpty   = message.Reply{Kind: message.NilArray}
	leftToOthers = message.Reply{Kind: message.Nil}
)

// takeElement runs on the primary of a key, and pops from it for a waiter. It pops if it is that
// waiter's turn (see [line]), or if the key has more elements than other waiters. Otherwise it returns
// [foundEmpty] or [leftToOthers]. In each case, the waiter is no longer in the line afterwards. The
// exception is a pop that exceeds the small limits: the waiter keeps its turn for a moment, in which its
// node repeats the pop as a large request.
func (s *Service) takeElement(ctx context.Context, q takeQuestion) (_ message.Reply, err error) {
	request, err := message.DecodeRequest(q.Request)
	if err != nil || len(request.Commands) == 0 {
		return message.Reply{}, api.Errorf(api.CodeBadRequest, "request: %v", message.ErrInvalid)
	}
	hasTurn := s.lines.useTurn(q.Place)
	defer func() {
		if hasTurn && command.Outgrown(err) {
			s.lines.leaveSoon(q.Place)
		} else {
			s.lines.leave(q.Place)
		}
	}()
	sizes, err := s.sizes(request.Database, [][]byte{q.Key})
	if err != nil {
		return message.Reply{}, err
	}
	found := sizes[0]
	if !found.has(q.Type) {
		return foundEmpty, found.check(q.Key, q.Type, q.Begins)
	}
	if hasTurn {
		return s.executeSmall(ctx, request)
	}

	waiters, served := s.lines.otherWaiters(q.Place, string(command.StoredKey(request.Database, q.Key)), q.Type)
	if found.elements <= waiters {
		return leftToOthers, nil
	}
	// The key has enough elements for all waiters and for this new pop. The pop lets the waiters go
	// first, so that they get the earlier elements, but does not join their [line]. In a line, each pop
	// starts only when the one before has committed. Pops outside of it run concurrently and share
	// commits, and so drain a long list much faster.
	if waiters > 0 {
		select {
		case <-served:
		case <-time.After(turnTime):
		case <-ctx.Done():
		}
	}
	return s.executeSmall(ctx, request)
}

// check returns WRONGTYPE if the key exists with another type than kind, but only if begins is set.
// That means that the command has not waited yet. As in Redis, a command that already waits ignores
// such a key.
func (s size) check(key []byte, kind valuetype.Type, begins bool) error {
	if begins && s.exists && s.kind != kind {
		return command.ErrWrongType(key, s.kind, kind)
	}
	return nil
}

// awaitTurn runs on a primary, and adds a waiter to the [line] of each of its keys. It returns when
// the waiter may pop, when the waiter is removed, or when the time of the call is up. For XREAD, it
// returns when one of the streams is written. It calls onEmpty before it waits, if it finds all keys
// without an element.
func (s *Service) awaitTurn(ctx context.Context, q waitQuestion, onEmpty func()) (waitAnswer, error) {
	stored := make([]string, len(q.Keys))
	for i, key := range q.Keys {
		stored[i] = string(command.StoredKey(q.Database, key))
	}
	if len(stored) == 0 {
		return waitAnswer{}, api.Errorf(api.CodeBadRequest, "keys: there are none")
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(stored))); len(distinct) != len(stored) {
		return waitAnswer{}, api.Errorf(api.CodeBadRequest, "keys: one is repeated")
	}
	p, commits := s.lines.join(q.Place, q.Type, stored, q.Arrival)

	sizes, err := s.sizesAfterLarge(ctx, q.Database, q.Keys)
	if err != nil {
		s.lines.leave(q.Place)
		return waitAnswer{}, err
	}
	if q.Type == valuetype.Stream && !slices.Equal(versionsOf(sizes), q.Versions) {
		s.lines.leave(q.Place)
		return waitAnswer{Written: true}, nil
	}
	if q.Untried && s.needsTake(q, stored, sizes) {
		s.lines.leave(q.Place)
		return waitAnswer{Exists: true}, nil
	}
	if !slices.ContainsFunc(sizes, func(found size) bool { return found.has(q.Type) }) {
		onEmpty()
	}
	s.lines.recordSizes(stored, commits, sizes)

	limit := time.NewTimer(q.Lasts)
	defer limit.Stop()
	select {
	case <-p.woken:
	case <-limit.C:
	case <-ctx.Done():
	case <-s.waitsAllowed.Done():
	}
	key, hasTurn := s.lines.endWait(p)
	if err := ctx.Err(); err != nil {
		if hasTurn {
			s.lines.leave(q.Place)
		}
		return waitAnswer{}, err
	}
	if hasTurn {
		return waitAnswer{Turn: []byte(key[1:])}, nil
	}
	if s.waitsAllowed.Err() != nil {
		return waitAnswer{}, ErrStopping
	}
	return waitAnswer{Written: q.Type == valuetype.Stream}, nil
}

// needsTake reports whether a pop that has joined the lines without trying to pop first (see
// [waitQuestion.Untried]) must leave them and try after all. That is so if one of its keys exists,
// because the pop may then get an element or WRONGTYPE. The exception is a key that has elements and
// other waiters. Those are served first anyway, so leaving that [line] would only cost the pop its
// position.
func (s *Service) needsTake(q waitQuestion, stored []string, sizes []size) bool {
	for i, found := range sizes {
		waiters, _ := s.lines.otherWaiters(q.Place, stored[i], q.Type)
		isContested := found.has(q.Type) && waiters > 0
		if found.exists && !isContested {
			return true
		}
	}
	return false
}

func versionsOf(sizes []size) (versions []string) {
	for _, s := range sizes {
		versions = append(versions, s.version)
	}
	return versions
}

// executeSmall returns the reply to the last command of a request, within the small limits.
func (s *Service) executeSmall(ctx context.Context, request message.Request) (message.Reply, error) {
	return s.executeAs(newCaller(ctx, request.Database), request)
}

// executeAs returns the reply to the last command of a request, and closes the task of the caller.
func (s *Service) executeAs(caller *route.Caller, request message.Request) (message.Reply, error) {
	defer caller.Task.Close()
	replies, err := s.core.Router.Do(caller, request)
	if err != nil {
		return message.Reply{}, err
	}
	return replies[len(replies)-1], nil
}

// newCaller returns a caller with all rights. Its task must be closed. The router neither repeats its
// requests as large ones, nor lets them outlast a large one: see large.go.
func newCaller(ctx context.Context, database int) *route.Caller {
	return &route.Caller{
		Context:           ctx,
		Task:              task.New(),
		Timeout:           requestTime,
		Database:          database,
		Relayed:           true,
		ReportsRejections: true,
	}
}

// isNothing reports whether a reply says that there was no element.
func isNothing(r message.Reply) bool { return r.Kind == message.Nil || r.Kind == message.NilArray }

// isTemporary reports whether an error proves that the request was not executed, and that it may
// succeed later, for example after a failover.
func isTemporary(err error) bool { return errors.Is(err, api.ErrUnavailable) }
