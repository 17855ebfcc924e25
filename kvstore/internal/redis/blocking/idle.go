package blocking

import (
	"context"
	"hash/maphash"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// This file makes idle workers cheap. An idle worker is a client that repeats one pop with a short
// timeout, such as "BRPOP jobs 1", on keys that are nearly always empty. Each message between nodes
// would wake a thread on both. So a pop sends fewer if the last blocking command of its connection has
// timed out on the same keys:
//
//   - It skips the usual first attempt to pop, and joins the [line] of each key at once. If the
//     primary finds that one of the keys exists, it says so at once, and the pop then begins in the
//     usual way.
//   - If another waiter of this node is already in the same lines, the call to join is not sent at
//     once, but with the next message to that primary. The other waiter is ahead, so it gets the next
//     element anyway. The primary's answer to it then causes the delayed call to be sent.
//   - At its timeout, the message that it has stopped waiting is delayed too. If the primary offers it
//     an element meanwhile, its node declines. This too needs another waiter of this node in the same
//     lines. Otherwise the primary could believe that a key has a waiter when it has none. A new pop
//     would then leave the element to that waiter, and skip the key.
//
// With many workers, these messages travel with the heartbeats of the connection between the nodes.
// The workers' timeouts end together too, so the node wakes up once for several of them.

const (
	// idleTick is the interval to which the deadlines of idle workers are rounded up, so that several
	// expire together. An idle Redis also checks its timeouts only every 100 ms.
	idleTick = 100 * time.Millisecond
	// minRoundedTimeout is the shortest timeout whose deadline is rounded up to a multiple of
	// idleTick.
	minRoundedTimeout = time.Second
)

// deadlineOf returns the deadline of a wait that begins now. If the client repeats a pop that has just
// timed out, a long timeout is rounded up to the next [idleTick]. The wait is never shorter than the
// timeout.
func deadlineOf(timeout time.Duration, repeatsEmptyPop bool) time.Time {
	deadline := time.Now().Add(timeout)
	if !repeatsEmptyPop || timeout < minRoundedTimeout {
		return deadline
	}
	sinceTick := deadline.Sub(deadline.Truncate(idleTick))
	return deadline.Add(idleTick - sinceTick) // unlike Truncate, Add keeps the monotonic clock
}

// History is what a connection remembers of its last blocking command. With it, [Service.Run]
// recognizes an idle worker, which repeats a pop that has just timed out. The zero value is ready to
// use.
type History struct {
	// emptyKeys is a hash of the keys of the connection's last blocking command, if that has timed
	// out. Otherwise it is 0.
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

// lineID identifies the [line] of waiters that another node keeps for one key and type.
type lineID struct {
	primary  string
	database int
	key      string
	kind     valuetype.Type
}

func lineOf(primary string, q waitQuestion, key []byte) lineID {
	return lineID{primary: primary, database: q.Database, key: string(key), kind: q.Type}
}

// remoteLines records for which keys this node already has a waiter at a primary on another node. A
// further waiter for the same keys can then delay its call to that primary, to save a message. It
// misses nothing, because the next element goes to the earlier waiter anyway, and the delayed call is
// sent at that moment.
type remoteLines struct {
	mu sync.Mutex
	// latest has, for each key, the context of the waiter that has joined its [line] last. The context
	// is that of a [waiter.cycle], and is cancelled when the waiter stops waiting there.
	latest map[lineID]context.Context
}

// hasWaiter reports whether a client of this node already waits at the primary for each key of q. It
// knows only the latest waiter for a key, so it may return false although an earlier one still waits.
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

// join records that a waiter of this node waits at the primary for the keys of q, until the context is
// cancelled. The caller calls forget when its call to the primary has ended.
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
