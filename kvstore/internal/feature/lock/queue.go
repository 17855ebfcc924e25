package lock

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// keepPlace is how long a place stays in its queue while no question waits on it.
const keepPlace = api.LockPlaceKept * time.Millisecond

// waiter identifies a place: by its ticket, or by the request ID if the ticket has not arrived.
type waiter struct {
	Ticket Ticket        `json:"ticket"`
	ID     api.RequestID `json:"id"`
}

func (w waiter) owns(p *place) bool {
	hasID := w.ID.Client != ""
	return p.ticket == w.Ticket || (hasID && p.id == w.ID)
}

// place is the position of a waiter in a queue. The mutex of the queues guards it.
type place struct {
	ticket Ticket
	id     api.RequestID
	// questions is the number of questions that wait on the place. lapse runs while it is 0.
	questions int
	lapse     *time.Timer
	// turn is set while the waiter tries to take the lock.
	turn bool
	// gone is set when the place has been removed.
	gone bool
	// changed is announced when the place is removed or becomes the first. The first place also
	// hears of each write of the lock.
	changed engine.Changes
}

// abandon marks the place as gone, and wakes its questions.
func (p *place) abandon() {
	p.gone = true
	p.changed.Announce()
	if p.lapse != nil {
		p.lapse.Stop()
	}
}

// queues are the waiters of the locks that one node leads. They are only in memory.
//
// Invariants:
//   - Each queue is sorted by ticket, and is never empty.
//   - places is the sum of their lengths, and places <= limit.
//   - A place is in a queue until it is gone, and never returns.
//   - A place on which no question waits is gone after keepPlace.
type queues struct {
	limit int

	mu     sync.Mutex
	byName map[string][]*place
	places int
	// issued is the number of the last ticket.
	issued uint64
}

func newQueues(limit int) *queues { return &queues{limit: limit, byName: map[string][]*place{}} }

// join returns the place of a waiter, and adds one if necessary. The caller then calls await.
func (q *queues) join(name string, w waiter, epoch uint64) (*place, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue := q.byName[name]
	if i := slices.IndexFunc(queue, w.owns); i >= 0 {
		p := queue[i]
		p.id = w.ID
		p.turn = false
		p.questions++
		return p, nil
	}
	if q.places >= q.limit {
		return nil, errCrowded(q.limit)
	}
	p := &place{ticket: w.Ticket, id: w.ID, questions: 1}
	if p.ticket.isZero() {
		// The time keeps the numbers of one epoch rising if several processes issue them.
		now := uint64(max(0, time.Now().UnixMicro()))
		q.issued = max(q.issued+1, now)
		p.ticket = Ticket{Epoch: epoch, Number: q.issued}
	}
	i, _ := slices.BinarySearchFunc(queue, p.ticket, func(p *place, t Ticket) int { return p.ticket.compare(t) })
	q.byName[name] = slices.Insert(queue, i, p)
	q.places++
	return p, nil
}

// errCrowded returns the error for one waiter too many.
func errCrowded(limit int) error {
	err := api.Errorf(api.CodeUnavailable,
		"%d clients already wait for locks on one node, which is the limit: try again later", limit)
	return err.With("limit", strconv.Itoa(limit))
}

// busyFunc returns 0 if a lock is free, or else when to look again without a write.
type busyFunc func() (time.Duration, error)

// await reports whether the waiter gets its turn within the time. Only the first waiter of a queue
// calls busy.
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
	return q.isFirst(name, p), p.gone
}

// isFirst reports whether a place is the first of its queue. The caller holds q.mu.
func (q *queues) isFirst(name string, p *place) bool { return !p.gone && q.byName[name][0] == p }

// giveTurn returns false if the place is no longer the first.
func (q *queues) giveTurn(name string, p *place) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	p.turn = q.isFirst(name, p)
	return p.turn
}

// detach ends a question. The place lapses unless another question follows in time.
func (q *queues) detach(name string, p *place) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p.questions--
	if p.questions > 0 || p.gone {
		return
	}
	if p.lapse != nil {
		p.lapse.Reset(keepPlace)
		return
	}
	p.lapse = time.AfterFunc(keepPlace, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.remove(name, func(other *place) bool { return other == p && p.questions == 0 })
	})
}

// leave removes the place of a waiter, if it has one.
func (q *queues) leave(name string, w waiter) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.remove(name, w.owns)
}

// written reports a committed write of a lock. A new value ends the turn: either the waiter has the
// lock, or it presents its ticket again.
func (q *queues) written(name string, deleted bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !deleted {
		q.remove(name, func(p *place) bool { return p.turn })
	}
	if queue := q.byName[name]; queue != nil {
		queue[0].changed.Announce()
	}
}

// remove removes places, and wakes the waiter that becomes the first. The caller holds q.mu.
func (q *queues) remove(name string, selected func(*place) bool) {
	queue := q.byName[name]
	if queue == nil {
		return
	}
	first := queue[0]
	for _, p := range queue {
		if selected(p) {
			p.abandon()
			q.places--
		}
	}
	queue = slices.DeleteFunc(queue, func(p *place) bool { return p.gone })
	if len(queue) == 0 {
		delete(q.byName, name)
		return
	}
	q.byName[name] = queue
	if first.gone {
		queue[0].changed.Announce()
	}
}

// length returns the number of waiters of a lock.
func (q *queues) length(name string) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.byName[name])
}
