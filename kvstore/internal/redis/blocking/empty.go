package blocking

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file keeps the promise that a pop answers nil only if each of its keys was empty at some moment
// of the call. A timeout alone does not prove that. For example, a key gets elements, and its primary
// allows the first waiter to pop. If that waiter's node is cut off, no pop follows, and the waiters
// behind it can time out although the key has elements.

// emptyKeys are the keys of a pop that a primary has found without an element since the pop began.
// Its methods may be called concurrently.
type emptyKeys struct {
	mu   sync.Mutex
	keys map[string]bool
}

func (e *emptyKeys) add(keys ...[]byte) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.keys == nil {
		e.keys = map[string]bool{}
	}
	for _, key := range keys {
		e.keys[string(key)] = true
	}
}

// missing returns those of the keys that were not found empty.
func (e *emptyKeys) missing(keys [][]byte) [][]byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(keys), func(key []byte) bool { return e.keys[string(key)] })
}

// giveUp returns the reply of a pop whose wait has ended without an element. That is nil if the client
// is gone, the node stops, or a primary has found each key empty during the call. Otherwise the pop
// has timed out without that proof. It then reads the remaining keys itself, and pops from the first
// that has an element, even ahead of earlier waiters. If that fails, it returns the error, because nil
// might be wrong.
func (w *waiter) giveUp(waiting context.Context) (message.Reply, error) {
	timedOut := errors.Is(waiting.Err(), context.DeadlineExceeded) && w.connected.Err() == nil
	unchecked := w.empty.missing(w.command.keys)
	if !timedOut || len(unchecked) == 0 {
		return message.Reply{}, nil
	}
	return w.outlastLarge(func() (message.Reply, error) { return w.takeFromFirst(unchecked, w.takeIgnoringLine) })
}

// takeIgnoringLine pops from a key like a command that does not wait, even if other clients have waited
// longer. As in Redis, a key of another type is an error only at a command's first attempt to pop,
// which this is if w.untried is set. Later, such a key counts as empty.
func (w *waiter) takeIgnoringLine(key []byte) (message.Reply, error) {
	reply, err := w.popOnce(key, w.execute)
	if w.untried {
		return reply, err
	}
	return reply, w.unlessOtherType(key, err)
}
