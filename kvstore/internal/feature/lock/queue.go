package lock

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// keepPlace is how long a place stays in its queue while no question waits on it.
	keepPlace = api.LockPlaceKept * time.Millisecond
	// maxPlaces limits the memory of the queues on one node. They have the waiters of all nodes.
	maxPlaces = 100_000
)

// waiter identifies a place: by its ticket, or by the request ID if the ticket has not arrived.
type waiter struct {
	Ticket Ticket        `json:"ticket"`
	ID     api.RequestID `json:"id"`
}

// request is a request ID in the queue of one lock.
type request struct {
	name string
	id   api.RequestID
}

// place is the position of a waiter in a queue. The mutex of the queues guards it.
type place struct {
	ticket Ticket
	id     api.RequestID
	// questions is the number of questions that wait on the place. expiry runs while it is 0.
	questions int
	expiry    *time.Timer
	// gone is set when the place has been removed.
	gone bool
	// changed is announced when the place is removed or becomes the first. The first place also
	// hears of each write of the lock.
	changed engine.Changes
}

// markGone marks the place as gone, and wakes its questions.
func (p *place) markGone() {
	p.gone = true
	p.changed.Announce()
	if p.expiry != nil {
		p.expiry.Stop()
	}
}

// queues are the waiters of the locks that one node leads. They are only in memory.
//
// Invariants:
//   - Each queue is sorted by ticket, has each ticket once, and is never empty.
//   - places is the sum of their lengths, and places <= limit.
//   - A place is in a queue until it is gone, and never returns.
//   - A place on which no question waits is gone after keepPlace.
type queues struct {
	limit int

	mu     sync.Mutex
	byName map[string][]*place
	// byRequest has the places that have a request ID. turns has those whose waiters try to take a lock,
	// by its name. With them, no operation has to look at each place of a long queue.
	byRequest map[request]*place
	turns     map[string][]*place
	places    int
	// issued is the number of the last ticket.
	issued uint64
}

func newQueues(limit int) *queues {
	return &queues{limit: limit, byName: map[string][]*place{}, byRequest: map[request]*place{}, turns: map[string][]*place{}}
}

// search returns the index of a ticket in a queue, or where it belongs.
func search(queue []*place, t Ticket) (index int, found bool) {
	return slices.BinarySearchFunc(queue, t, func(p *place, t Ticket) int { return p.ticket.compare(t) })
}

// withTicket returns the place with a ticket, or nil. The caller holds q.mu.
func (q *queues) withTicket(name string, t Ticket) *place {
	if i, found := search(q.byName[name], t); found {
		return q.byName[name][i]
	}
	return nil
}

// setID gives a place another request ID. The zero ID is none. The caller holds q.mu.
func (q *queues) setID(name string, p *place, id api.RequestID) {
	if old := (request{name, p.id}); q.byRequest[old] == p {
		delete(q.byRequest, old)
	}
	p.id = id
	if id.Client != "" {
		q.byRequest[request{name, id}] = p
	}
}

// endTurn ends the turn of a place, if it has one. The caller holds q.mu.
func (q *queues) endTurn(name string, p *place) {
	q.turns[name] = slices.DeleteFunc(q.turns[name], func(other *place) bool { return other == p })
	if len(q.turns[name]) == 0 {
		delete(q.turns, name)
	}
}

// join returns the place of a waiter, and adds one if necessary. The caller then calls await.
func (q *queues) join(name string, w waiter, epoch uint64) (*place, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if p := cmp.Or(q.withTicket(name, w.Ticket), q.byRequest[request{name, w.ID}]); p != nil {
		q.setID(name, p, w.ID)
		q.endTurn(name, p)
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
	i, _ := search(q.byName[name], p.ticket)
	q.byName[name] = slices.Insert(q.byName[name], i, p)
	q.places++
	return p, nil
}

// issue returns a ticket that no place of a queue has. The caller holds q.mu.
func (q *queues) issue(name string, epoch uint64) Ticket {
	// The time keeps the numbers of one epoch rising if several processes issue them.
	now := uint64(max(0, time.Now().UnixMicro()))
	for {
		q.issued = max(q.issued+1, now)
		t := Ticket{Epoch: epoch, Number: q.issued}
		if q.withTicket(name, t) == nil { // a client can present any ticket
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
	if !q.isFirst(name, p) {
		return false
	}
	q.endTurn(name, p) // several questions can wait on one place
	q.turns[name] = append(q.turns[name], p)
	return true
}

// detach ends a question. The place lapses unless another question follows in time.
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

// leave removes the place of a waiter, if it has one.
func (q *queues) leave(name string, w waiter) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.remove(name, q.withTicket(name, w.Ticket))
	q.remove(name, q.byRequest[request{name, w.ID}])
}

// written reports a committed write of a lock. A new value ends the turn: either the waiter has the
// lock, or it presents its ticket again.
func (q *queues) written(name string, deleted bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !deleted {
		for _, p := range slices.Clone(q.turns[name]) {
			q.remove(name, p)
		}
	}
	if queue := q.byName[name]; queue != nil {
		queue[0].changed.Announce()
	}
}

// remove removes a place, unless it is nil or gone. It wakes the waiter that becomes the first. The
// caller holds q.mu.
func (q *queues) remove(name string, p *place) {
	if p == nil || p.gone {
		return
	}
	p.markGone()
	q.places--
	q.setID(name, p, api.RequestID{})
	q.endTurn(name, p)

	i, _ := search(q.byName[name], p.ticket)
	queue := slices.Delete(q.byName[name], i, i+1)
	if len(queue) == 0 {
		delete(q.byName, name)
		return
	}
	q.byName[name] = queue
	if i == 0 {
		queue[0].changed.Announce()
	}
}

// length returns the number of waiters of a lock.
func (q *queues) length(name string) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.byName[name])
}
