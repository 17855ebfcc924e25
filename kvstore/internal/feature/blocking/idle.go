package blocking

import (
	"context"
	"hash/maphash"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
)

// This file makes idle workers cheap. Such a worker repeats one pop with a short timeout, and its keys
// are nearly always empty. Each message between nodes would wake a thread on both, so it sends few:
//
//   - A pop that repeats an empty one joins the lines at once, without a take. A primary that finds one of
//     the keys answers at once, and the pop then begins in the usual way.
//   - Its call is deferred if another waiter of its node is in the same lines. That waiter is ahead of it,
//     and gets a turn before it would. The answer with that turn then sends the deferred call.
//   - The end of its wait is deferred on the same condition. If its place gets a turn meanwhile, the node
//     gives that back. Without the condition, the place could make a later pop pass over a key for which
//     no client waits.
//
// With many workers, their calls and the ends of their waits travel with the heartbeats of the connection.
// Their timeouts end together too, so the node wakes up once for several of them.

const (
	// idleTick is the interval at which the timeouts of idle workers end. An idle Redis is as late.
	idleTick = 100 * time.Millisecond
	// minRoundedTimeout is the shortest timeout that waits for such a tick.
	minRoundedTimeout = time.Second
)

// deadlineOf returns the end of a wait that begins now. It is never early.
func deadlineOf(timeout time.Duration, repeatsEmptyPop bool) time.Time {
	deadline := time.Now().Add(timeout)
	if !repeatsEmptyPop || timeout < minRoundedTimeout {
		return deadline
	}
	sinceTick := deadline.Sub(deadline.Truncate(idleTick))
	return deadline.Add(idleTick - sinceTick) // unlike Truncate, Add keeps the monotonic clock
}

// History is what a connection remembers of its last blocking command. The zero value is ready to use.
type History struct {
	// emptyKeys is a hash of the keys if the command has timed out, and else 0.
	emptyKeys uint64
}

var keySeed = maphash.MakeSeed()

func hashOf(keys [][]byte) uint64 {
	var h maphash.Hash
	h.SetSeed(keySeed)
	for _, key := range keys {
		_, _ = h.Write(key) // it never fails
	}
	return h.Sum64()
}

// lineID names the line for a key on another node.
type lineID struct {
	primary  string
	database int
	key      string
	kind     valuetype.Type
}

func lineOf(primary string, q waitQuestion, key []byte) lineID {
	return lineID{primary: primary, database: q.Database, key: string(key), kind: q.Type}
}

// remoteLines knows in which lines on other nodes this node has a waiter.
type remoteLines struct {
	mu sync.Mutex
	// latest has the context of the last cycle that has joined each line. It ends when the waiter leaves.
	latest map[lineID]context.Context
}

// hasWaiter reports whether this node certainly has a waiter in each line of a question.
func (r *remoteLines) hasWaiter(primary string, q waitQuestion) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, key := range q.Keys {
		if cycle := r.latest[lineOf(primary, q, key)]; cycle == nil || cycle.Err() != nil {
			return false
		}
	}
	return true
}

// join records that a cycle joins the lines of a question. The caller calls forget when its call has ended.
func (r *remoteLines) join(cycle context.Context, primary string, q waitQuestion) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, key := range q.Keys {
		r.latest[lineOf(primary, q, key)] = cycle //nolint:fatcontext // it stores one context, and derives none
	}
}

func (r *remoteLines) forget(cycle context.Context, primary string, q waitQuestion) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, key := range q.Keys {
		if id := lineOf(primary, q, key); r.latest[id] == cycle {
			delete(r.latest, id)
		}
	}
}
