package blocking

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// pop takes an element, and waits for one until the context ends. It then returns a nil reply.
func (w *waiter) pop(waiting context.Context) (message.Reply, error) {
	reply, err := w.takeFirst(waiting)
	hasLooked := err == nil
	for isNothing(reply) && (err == nil || isPassing(err)) {
		if err != nil {
			_ = sleep.For(waiting, retryPause) // await notices the end
		}
		answer, hasTurn := w.await(waiting)
		if !hasTurn {
			return w.giveUp(waiting, hasLooked)
		}
		reply, err = w.take(waiting, answer.Turn)
		hasLooked = hasLooked && err == nil
	}
	return reply, err
}

// giveUp ends a wait. If a primary has failed meanwhile, the keys may have elements, so it looks once more.
func (w *waiter) giveUp(waiting context.Context, hasLooked bool) (message.Reply, error) {
	if hasLooked || !errors.Is(waiting.Err(), context.DeadlineExceeded) {
		return message.Reply{}, nil
	}
	return w.takeFirst(waiting)
}

// takeFirst takes from the first key that has an element for a waiter without a turn.
func (w *waiter) takeFirst(waiting context.Context) (message.Reply, error) {
	keys := w.command.keys
	reply, failure := w.take(waiting, keys[0])
	if !isNothing(reply) || len(keys) == 1 || failure != nil && !isPassing(failure) {
		return reply, failure
	}
	sizes, err := w.service.sizes(w.service.running, w.client.Database, keys[1:])
	if err != nil {
		return message.Reply{}, err
	}
	for i, size := range sizes {
		if !size.exists {
			continue
		}
		if reply, err := w.take(waiting, keys[1+i]); err != nil || !isNothing(reply) {
			return reply, err
		}
	}
	return message.Reply{}, failure
}

// take has the primary of a key execute the pop, and finds out its outcome.
func (w *waiter) take(waiting context.Context, key []byte) (message.Reply, error) {
	s := w.service
	if err := w.checkRights(); err != nil {
		return message.Reply{}, err
	}
	id := s.ids.next()
	commands := []message.Args{{[]byte(command.Serial)}, w.command.forKey(key)}
	request := message.Request{ID: &id, Database: w.client.Database, Commands: commands}
	q := takeQuestion{Place: w.place, Key: key, Type: w.command.kind, Request: message.AppendRequest(nil, request)}

	reply, err := s.takeOnPrimary(waiting, q)
	if errors.Is(err, api.ErrOutcomeUnknown) {
		reply, err = w.resolve(request)
	}
	if !errors.Is(err, api.ErrOutcomeUnknown) {
		s.ids.reuse(id)
	}
	return reply, err
}

// takeOnPrimary makes one attempt even if the context has ended, and more while none was executed.
func (s *Service) takeOnPrimary(waiting context.Context, q takeQuestion) (message.Reply, error) {
	partition, err := s.core.Router.Partition(q.Key)
	if err != nil {
		return message.Reply{}, err
	}
	target := s.core.Engine.Route(waiting, partition)
	for target.Next() {
		reply, err := s.sendTake(&target, q)
		if err == nil || !target.Again(err) {
			return reply, err
		}
	}
	return message.Reply{}, api.Errorf(api.CodeUnavailable, "%v", target.Err())
}

// resolveTime is well within the time for which a partition remembers an answer.
const resolveTime = api.RememberedFor * time.Millisecond / 2

// resolve repeats a pop until it has an answer. The partition remembers that answer even if the key was
// empty, so the first attempt cannot take an element afterwards.
func (w *waiter) resolve(request message.Request) (message.Reply, error) {
	s := w.service
	ctx, cancel := context.WithTimeout(w.connected, resolveTime)
	defer cancel()
	stop := context.AfterFunc(s.running, cancel)
	defer stop()
	for ctx.Err() == nil {
		reply, err := s.execute(ctx, request)
		if !isPassing(err) && !errors.Is(err, api.ErrOutcomeUnknown) {
			return reply, err
		}
		_ = sleep.For(ctx, retryPause) // the loop ends with the context
	}
	return message.Reply{}, errNoAnswer
}

// requestIDs has the IDs for [command.Serial]. A partition keeps one answer for each of their clients, so
// pops store no more the more there are.
type requestIDs struct {
	mu sync.Mutex
	// settled are the last IDs of the clients that have no request under way.
	settled []api.RequestID
}

func (r *requestIDs) next() api.RequestID {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := len(r.settled) - 1
	if last < 0 {
		return api.RequestID{Client: rand.Text(), Seq: 1}
	}
	id := r.settled[last]
	r.settled = r.settled[:last]
	id.Seq++
	return id
}

// reuse returns an ID whose request can no longer be executed.
func (r *requestIDs) reuse(id api.RequestID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.settled = append(r.settled, id)
}
