package lock

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
)

const (
	// keepPlace is how long a waiter stays in a lock's queue between two of its calls. If no call
	// follows in that time, its client or its node counts as gone.
	keepPlace = kvwire.LockPlaceKept * time.Millisecond
	// maxPlaces limits the waiters in all queues of one node, and so their memory. A primary's queues
	// have the waiters of all nodes.
	maxPlaces = 100_000
)

// waiter identifies a client in the queue of a lock. The queue looks for its [Ticket], and then for its
// request ID. The ID finds a client whose first answer, which has the ticket, was lost.
type waiter struct {
	Ticket Ticket        `json:"ticket"`
	ID     api.RequestID `json:"id"`
}

// request is the key of [queues.byRequest]: the name of a lock, and the request ID of one of its
// waiters.
type request struct {
	name string
	id   api.RequestID
}

// place is the entry of one waiter in the queue of a lock. It outlives a single call: a client that
// waits for a minute makes several calls, and each finds the same place by its [Ticket]. [queues.mu]
// guards it.
type place struct {
	ticket Ticket
	id     api.RequestID
	// questions is the number of calls (see [question]) that wait for this waiter now. When it drops
	// to 0, expiry starts, and removes the waiter after [keepPlace] unless another call waits by then.
	questions int
	expiry    *time.Timer
	// gone is set when the waiter has been removed from its queue.
	gone bool
	// changed wakes the calls that wait for this waiter. That happens when it is removed or becomes
	// the first in its queue. While it is the first, it also happens at each write of the lock.
	changed wait.Broadcast
}

// Compare orders the waiters by their tickets.
func (p *place) Compare(other *place) int { return p.ticket.compare(other.ticket) }

// queues has a queue of waiters for each lock whose primary is this node. The queues are only in
// memory. Each waiter has a [place] in its queue.
//
// When a lock is free, its first waiter gets the turn: the permission to try the writes that take the
// lock. A turn grants nothing, and those writes can still fail. For example, A holds a lock, and B and
// then C wait. A releases it, so B gets the turn. The commit of B's write removes B from the queue,
// and C is the first. If B's node hangs instead, B is removed after [keepPlace], and C gets the turn.
//
// Invariants:
//   - Each queue has each [Ticket] once.
//   - places is the sum of their lengths, and places <= limit.
//   - A place is in a queue until its field gone is set, and is never added again.
//   - A place for which no call waits is removed after keepPlace.
type queues struct {
	limit int

	mu     sync.Mutex
	byName feature.WaitQueues[string, *place]
	// byRequest finds a waiter by its request ID, without a look at each waiter of a long queue.
	byRequest map[request]*place
	places    int
	// issued is the number of the last [Ticket].
	issued uint64
}

func newQueues(limit int) *queues {
	return &queues{limit: limit, byRequest: map[request]*place{}}
}

// withTicket returns the waiter for a lock that has this [Ticket], or nil. The caller holds q.mu.
func (q *queues) withTicket(name string, t Ticket) *place {
	queue := q.byName.Of(name)
	i, found := slices.BinarySearchFunc(queue, t, func(p *place, t Ticket) int { return p.ticket.compare(t) })
	if !found {
		return nil
	}
	return queue[i]
}

// setID changes the request ID by which [queues.byRequest] finds a waiter. The zero ID removes it from
// that index. The caller holds q.mu.
func (q *queues) setID(name string, p *place, id api.RequestID) {
	if old := (request{name, p.id}); q.byRequest[old] == p {
		delete(q.byRequest, old)
	}
	p.id = id
	if id.Client != "" {
		q.byRequest[request{name, id}] = p
	}
}

// join returns the entry of a waiter in a lock's queue, and adds one if there is none. A waiter with a
// ticket enters at the position of that ticket. One without gets a new ticket of this epoch. After a
// success, the caller must call [queues.await].
func (q *queues) join(name string, w waiter, epoch uint64) (*place, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if p := cmp.Or(q.withTicket(name, w.Ticket), q.byRequest[request{name, w.ID}]); p != nil {
		q.setID(name, p, w.ID)
		q.byName.EndWakeup(name, p) // it waits again, so the lock's next write must not remove it
		p.questions++
		return p, nil
	}
	if q.places >= q.limit {
		return nil, errCrowded(q.limit)
	}
	p := &place{ticket: w.Ticket, questions: 1}
	q.setID(name, p, w.ID)
	if p.ticket.isZero() {
		p.ticket = q.issue(name, epoch)
	}
	q.byName.Add(name, p)
	q.places++
	return p, nil
}

// issue returns a new ticket, which no waiter for this lock has. The caller holds q.mu.
func (q *queues) issue(name string, epoch uint64) Ticket {
	// The numbers follow the time. So they keep rising after a restart.
	now := uint64(max(0, time.Now().UnixMicro()))
	for {
		q.issued = max(q.issued+1, now)
		t := Ticket{Epoch: epoch, Number: q.issued}
		if q.withTicket(name, t) == nil { // a client may have made this very ticket up
			return t
		}
	}
}

// errCrowded returns the error for one waiter too many.
func errCrowded(limit int) error {
	err := api.Errorf(api.CodeUnavailable,
		"%d clients already wait on one node, which is the limit: try again later", limit)
	return err.With("limit", strconv.Itoa(limit))
}

// busyFunc reads a lock. It returns 0 if the lock is free. Otherwise it returns how long to wait
// before the next read if no write is reported, which is usually the time until the lock expires.
type busyFunc func() (time.Duration, error)

// await waits until a waiter is the first in its queue and the lock is free, and then returns true. It
// returns false after the time wait, or if the waiter is removed. Only the first waiter calls busy, so
// a long queue causes no more reads than a short one.
func (q *queues) await(ctx context.Context, name string, p *place, wait time.Duration, busy busyFunc) (bool, error) {
	defer q.detach(name, p)
	end := time.After(wait)
	for {
		changed := p.changed.Next()
		first, gone := q.position(name, p)
		var expired <-chan time.Time
		if first {
			remaining, err := busy()
			if err != nil {
				return false, err
			}
			if remaining > 0 {
				expired = time.After(remaining)
			} else if q.giveTurn(name, p) {
				return true, nil
			}
		}
		if gone || wait <= 0 {
			return false, nil
		}
		select {
		case <-changed:
		case <-expired:
		case <-end:
			return false, nil
		case <-ctx.Done():
			return false, context.Cause(ctx)
		}
	}
}

func (q *queues) position(name string, p *place) (first, gone bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.byName.IsFirst(name, p), p.gone
}

// giveTurn records that the first waiter is about to try to take the lock. It returns false if p is no
// longer the first, because it was removed or a waiter with an earlier ticket has joined.
func (q *queues) giveTurn(name string, p *place) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.byName.Wake(name, p)
}

// detach records that one call has stopped waiting for a waiter. If it was the last, the waiter is
// removed after [keepPlace], unless another call waits for it by then.
func (q *queues) detach(name string, p *place) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p.questions--
	if p.questions > 0 || p.gone {
		return
	}
	if p.expiry != nil {
		p.expiry.Reset(keepPlace)
		return
	}
	p.expiry = time.AfterFunc(keepPlace, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		if p.questions == 0 {
			q.remove(name, p)
		}
	})
}

// leave removes a waiter from the queue of a lock, if it is in it.
func (q *queues) leave(name string, w waiter) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.remove(name, q.withTicket(name, w.Ticket))
	q.remove(name, q.byRequest[request{name, w.ID}])
}

// written is called after a write of a lock's key is committed, and wakes the first waiter to read the
// lock. If the write has set the key, it first removes the waiters that were told to try to take the
// lock. Such a waiter either has the lock now, or it has lost and joins again with its [Ticket].
func (q *queues) written(name string, deleted bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !deleted {
		for _, p := range q.byName.Woken(name) {
			q.remove(name, p)
		}
	}
	q.notifyFirst(name)
}

// notifyFirst makes the first waiter for a lock, if there is one, read the lock. The caller holds q.mu.
func (q *queues) notifyFirst(name string) {
	if queue := q.byName.Of(name); len(queue) > 0 {
		queue[0].changed.Notify()
	}
}

// remove removes a waiter from the queue of a lock, unless p is nil or already removed. If it was the
// first, remove wakes the next one. The caller holds q.mu.
func (q *queues) remove(name string, p *place) {
	if p == nil || p.gone {
		return
	}
	p.gone = true
	p.changed.Notify()
	if p.expiry != nil {
		p.expiry.Stop()
	}
	q.places--
	q.setID(name, p, api.RequestID{})

	wasFirst := q.byName.IsFirst(name, p)
	q.byName.Remove(name, p)
	if wasFirst {
		q.notifyFirst(name)
	}
}

// length returns the number of waiters of a lock.
func (q *queues) length(name string) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.byName.Of(name))
}
