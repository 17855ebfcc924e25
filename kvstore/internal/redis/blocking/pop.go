package blocking

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// pop returns the reply of a blocking pop. It tries the keys once, and then waits until a primary
// allows it to pop. If another client has taken the element by then, it waits again. When the context
// ends, it returns the result of [waiter.giveUp], which is usually a nil reply.
func (w *waiter) pop(waiting context.Context) (reply message.Reply, err error) {
	takeFirst := func() (message.Reply, error) { return w.takeFirst(waiting) }
	if !w.untried {
		reply, err = w.outlastLarge(takeFirst)
	}
	for isNothing(reply) && (err == nil || isTemporary(err)) {
		if err != nil {
			_ = sleep.For(waiting, retryPause) // if the context has ended, await returns at once
		}
		answer, answered := w.await(waiting)
		if !answered {
			return w.giveUp(waiting)
		}
		w.untried = false
		if answer.Exists {
			reply, err = w.outlastLarge(takeFirst)
		} else {
			reply, err = w.takeInTurn(waiting, answer.Turn)
		}
	}
	return reply, err
}

// takeFirst makes the first attempt of a pop. It pops from the first key that has an element which no
// earlier waiter needs, and returns a nil reply if there is none. If the first key is unavailable, it
// still tries the others, and returns that error only if they give nothing. A key that a large request has
// locked is not passed over, because it will soon be free.
func (w *waiter) takeFirst(waiting context.Context) (message.Reply, error) {
	keys := w.command.keys
	take := func(key []byte) (message.Reply, error) { return w.takeWithoutTurn(waiting, key) }
	reply, failure := take(keys[0])
	isFinal := failure != nil && !isTemporary(failure)
	if !isNothing(reply) || len(keys) == 1 || isFinal || txn.IsBehindLarge(failure) {
		return reply, failure
	}
	reply, err := w.takeFromFirst(keys[1:], take)
	if err != nil || !isNothing(reply) {
		return reply, err
	}
	return message.Reply{}, failure
}

// takeFromFirst reads which of the keys exist, and calls take for each of these in order, until take
// returns an element or an error. It records the absent keys as found empty.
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

// takeWithoutTurn pops from a key for a client that has not waited for it. The primary pops only if
// the key has more elements than waiters. For example, with two waiters and three elements the pop
// succeeds, and with two elements it returns a nil reply.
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

// takeInTurn pops from a key after its primary has said that it is this waiter's turn. It bypasses the
// limit of [slots], because a key has only one turn at a time, so these pops cannot pile up.
func (w *waiter) takeInTurn(waiting context.Context, key []byte) (message.Reply, error) {
	reply, err := w.popOnce(key, func(key []byte, request message.Request) (message.Reply, error) {
		return w.takeOnPrimary(waiting, takeQuestion{Key: key}, request)
	})
	return reply, w.unlessOtherType(key, err)
}

// unlessOtherType filters the error of a pop that has waited. It returns nil if the error says that
// the key now has another type: as in Redis, the key then counts as empty, and the wait goes on. For
// BLMOVE, the same error may be about the destination, and must then reach the client. So it reads the
// source to tell the two apart.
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
	return err // the source has an element, so the destination has the wrong type
}

// popOnce pops from a key at most once. It builds the request with a new ID, and passes it to send. If
// the outcome of that is unknown, it repeats the request with the same ID to learn it. It records the
// key as found empty if the reply says so.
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

// takeOnPrimary sends a pop to the primary of its key. The caller has set q.Key and q.Begins, and
// takeOnPrimary sets the other fields. It makes one attempt even if the context has ended. It makes
// further ones only after errors which prove that the pop was not executed.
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
		if command.Outgrown(err) {
			// The router carries a large answer in parts. In the answer of a take, it would delay all
			// other calls that share the connection.
			defer s.sendLeave(target.Primary, q.Place)
			return s.executeLarge(w.connected, request)
		}
		if err == nil || !target.Again(err) {
			return reply, err
		}
	}
	return message.Reply{}, api.Errorf(api.CodeUnavailable, "%v", target.Err())
}

// resolveTime is how long [waiter.resolve] repeats a pop. It is half of the time for which a partition
// remembers the answer to a request ID. A repetition after that time could pop a second element.
const resolveTime = api.RememberedFor * time.Millisecond / 2

// resolve repeats a pop whose outcome is unknown, with the same request ID, until it gets an answer.
// If the first attempt has popped, the partition returns its remembered answer. Otherwise the
// repetition is executed. The partition remembers that answer even if the key was empty, so a delayed
// first attempt cannot take an element afterwards.
func (w *waiter) resolve(request message.Request) (message.Reply, error) {
	s := w.service
	ctx, cancel := context.WithTimeout(w.connected, resolveTime)
	defer cancel()
	stop := context.AfterFunc(s.running, cancel)
	defer stop()
	for ctx.Err() == nil {
		reply, err := s.executeSmall(ctx, request)
		if command.Outgrown(err) {
			reply, err = s.executeLarge(ctx, request)
		}
		if !isTemporary(err) && !errors.Is(err, api.ErrOutcomeUnknown) {
			return reply, err
		}
		_ = sleep.For(ctx, retryPause) // the loop ends with the context
	}
	return message.Reply{}, errNoAnswer
}

// requestIDs is a pool of request IDs for pops. An ID consists of a random name and a sequence number.
// A partition stores the answer to each request with an ID, in case the request is repeated. With
// [command.Serial], the answer to ("abc", 2) overwrites that to ("abc", 1). So the pool reuses a name,
// with the next number, once the outcome of its last pop is known. The stored answers then grow with
// the number of concurrent pops, and not with the number of all pops.
type requestIDs struct {
	mu sync.Mutex
	// settled has the IDs of pops that have ended with a known outcome. A new pop takes one, and raises
	// its sequence number, so that its stored answer replaces the old one. An ID with an unknown outcome
	// is never reused, because a delayed attempt may still need its stored answer.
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

// reuse puts an ID back into the pool. The outcome of its request must be known, because the next use
// of its client name overwrites the remembered answer.
func (r *requestIDs) reuse(id api.RequestID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.settled = append(r.settled, id)
}
