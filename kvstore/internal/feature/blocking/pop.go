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
func (w *waiter) pop(waiting context.Context) (reply message.Reply, err error) {
	if !w.untried {
		reply, err = w.takeFirst(waiting)
	}
	for isNothing(reply) && (err == nil || isTemporary(err)) {
		if err != nil {
			_ = sleep.For(waiting, retryPause) // await notices the end
		}
		answer, answered := w.await(waiting)
		if !answered {
			return w.giveUp(waiting)
		}
		w.untried = false
		if answer.Exists {
			reply, err = w.takeFirst(waiting)
		} else {
			reply, err = w.takeInTurn(waiting, answer.Turn)
		}
	}
	return reply, err
}

// takeFirst takes from the first key that has an element for a waiter without a turn.
func (w *waiter) takeFirst(waiting context.Context) (message.Reply, error) {
	keys := w.command.keys
	take := func(key []byte) (message.Reply, error) { return w.takeWithoutTurn(waiting, key) }
	reply, failure := take(keys[0])
	if !isNothing(reply) || len(keys) == 1 || failure != nil && !isTemporary(failure) {
		return reply, failure
	}
	reply, err := w.takeFromFirst(keys[1:], take)
	if err != nil || !isNothing(reply) {
		return reply, err
	}
	return message.Reply{}, failure
}

// takeFromFirst calls take for each of the keys that exists, until it has an element or an error.
func (w *waiter) takeFromFirst(keys [][]byte, take func(key []byte) (message.Reply, error)) (message.Reply, error) {
	sizes, err := w.service.sizes(w.client.Database, keys)
	if err != nil {
		return message.Reply{}, err
	}
	for i, size := range sizes {
		if !size.exists {
			w.empty.add(keys[i])
			continue
		}
		if reply, err := take(keys[i]); err != nil || !isNothing(reply) {
			return reply, err
		}
	}
	return message.Reply{}, nil
}

// takeWithoutTurn takes an element if the waiters in the line leave one.
func (w *waiter) takeWithoutTurn(waiting context.Context, key []byte) (message.Reply, error) {
	return w.popOnce(key, func(key []byte, request message.Request) (message.Reply, error) {
		release, err := w.service.takeSlot(&w.service.commandSlots, key)
		if err != nil {
			return message.Reply{}, err
		}
		defer release()
		return w.takeOnPrimary(waiting, takeQuestion{Key: key, Begins: true}, request)
	})
}

// takeInTurn takes the element for which the waiter has a turn. It needs no slot, because a line has only
// one turn.
func (w *waiter) takeInTurn(waiting context.Context, key []byte) (message.Reply, error) {
	reply, err := w.popOnce(key, func(key []byte, request message.Request) (message.Reply, error) {
		return w.takeOnPrimary(waiting, takeQuestion{Key: key}, request)
	})
	return reply, w.unlessOtherType(key, err)
}

// unlessOtherType returns the error of a pop after a wait, or nil if it says that the key has got another
// type. As in Redis, such a key counts as empty.
func (w *waiter) unlessOtherType(key []byte, err error) error {
	if !api.IsWrongType(err) {
		return err
	}
	if !w.command.moves {
		return nil
	}
	source, errSource := w.service.sizes(w.client.Database, [][]byte{key})
	if errSource != nil || !source[0].has(w.command.kind) {
		return errSource
	}
	return err // it is about the destination
}

// popOnce has send make the first attempt of the pop from a key, and finds out its outcome.
func (w *waiter) popOnce(key []byte, send func(key []byte, request message.Request) (message.Reply, error)) (message.Reply, error) {
	s := w.service
	if err := w.checkRights(); err != nil {
		return message.Reply{}, err
	}
	id := s.ids.next()
	commands := []message.Args{{[]byte(command.Serial)}, w.command.forKey(key)}
	request := message.Request{ID: &id, Database: w.client.Database, Commands: commands}

	reply, err := send(key, request)
	if errors.Is(err, api.ErrOutcomeUnknown) {
		reply, err = w.resolve(request)
	}
	if !errors.Is(err, api.ErrOutcomeUnknown) {
		s.ids.reuse(id)
	}
	if err == nil && reply.Kind == foundEmpty.Kind {
		w.empty.add(key)
	}
	return reply, err
}

// takeOnPrimary completes a question, and sends it. It makes one attempt even if the context has ended, and
// more while none was executed.
func (w *waiter) takeOnPrimary(waiting context.Context, q takeQuestion, request message.Request) (message.Reply, error) {
	s := w.service
	partition, err := s.core.Router.Partition(q.Key)
	if err != nil {
		return message.Reply{}, err
	}
	q.Place = w.place
	q.Type = w.command.kind
	q.Request = message.AppendRequest(nil, request)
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
		if !isTemporary(err) && !errors.Is(err, api.ErrOutcomeUnknown) {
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
