package blocking

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file keeps the promise that a pop answers nil only if each of its keys was empty at some moment
// of the call. To get no turn does not prove that: the turn may be with a waiter whose node is cut off.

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

// giveUp ends a wait. After a timeout, it reads the keys that no primary has found empty, and pops from
// them whatever the lines say. It returns an error if it cannot.
func (w *waiter) giveUp(waiting context.Context) (message.Reply, error) {
	timedOut := errors.Is(waiting.Err(), context.DeadlineExceeded) && w.connected.Err() == nil
	unchecked := w.empty.missing(w.command.keys)
	if !timedOut || len(unchecked) == 0 {
		return message.Reply{}, nil
	}
	return w.takeFromFirst(unchecked, w.takeIgnoringLine)
}

// takeIgnoringLine pops from a key like a command that does not wait.
func (w *waiter) takeIgnoringLine(key []byte) (message.Reply, error) {
	reply, err := w.popOnce(key, w.execute)
	if w.untried {
		return reply, err
	}
	return reply, w.unlessOtherType(key, err)
}
