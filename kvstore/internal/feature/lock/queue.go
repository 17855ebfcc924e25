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

// keepPlace is how long a place stays in its queue while no request waits on it.
const keepPlace = api.LockPlaceKept * time.Millisecond

// waiter identifies a place: by its ticket, or by the request ID if the ticket has not arrived.
type waiter struct {
	Ticket Ticket        `json:"ticket"`
	ID     api.RequestID `json:"id"`
}

func (w waiter) owns(p *place) bool {
	return p.ticket == w.Ticket || w.ID.Client != "" && p.id == w.ID
}

// place is the position of a waiter in a queue. The mutex of the queues guards it.
type place struct {
	ticket Ticket
	id     api.RequestID
	// requests is the number of calls that wait on the place. lapse runs while it is 0.
	requests int
	lapse    *time.Timer
	// turn is set while the waiter tries to take the lock.
	turn bool
	gone bool
	// changed is announced when the place is removed or becomes the first. The first place also
	// hears of each write of the lock.
	changed engine.Changes
}

// queues are the waiters of the locks that one node leads. They are only in memory.
type queues struct {
	limit int

	mu     sync.Mutex
	byName map[string][]*place // sorted by ticket, and never empty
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
		p.id, p.turn = w.ID, false
		p.requests++
		return p, nil
	}
	if q.places >= q.limit {
		return nil, errCrowded(q.limit)
	}
	p := &place{ticket: w.Ticket, id: w.ID, requests: 1}
	if p.ticket == (Ticket{}) {
		// The time keeps the numbers of one epoch rising if several processes issue them.
		q.issued = max(q.issued+1, uint64(max(0, time.Now().UnixMicro())))
		p.ticket = Ticket{epoch, q.issued}
	}
	i, _ := slices.BinarySearchFunc(queue, p.ticket, func(p *place, t Ticket) int {
		return cmp.Or(cmp.Compare(p.ticket.Epoch, t.Epoch), cmp.Compare(p.ticket.Number, t.Number))
	})
	q.byName[name] = slices.Insert(queue, i, p)
	q.places++
	return p, nil
}

// errCrowded returns the error for one waiter too many.
func errCrowded(limit int) error {
	return api.Errorf(api.CodeUnavailable, "%d clients already wait for locks on one node, which is the limit: try again later", limit).With("limit", strconv.Itoa(limit))
}

// await reports whether the waiter gets its turn within the time. Only the first waiter of a queue
// calls busy, which returns 0 if the lock is free, or else when to look again without a write.
func (q *queues) await(ctx context.Context, name string, p *place, wait time.Duration, busy func() (time.Duration, error)) (turn bool, err error) {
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
	return !p.gone && q.byName[name][0] == p, p.gone
}

// giveTurn returns false if the place is no longer the first.
func (q *queues) giveTurn(name string, p *place) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	p.turn = !p.gone && q.byName[name][0] == p
	return p.turn
}

// detach ends a request. The place lapses unless another request follows in time.
func (q *queues) detach(name string, p *place) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if p.requests--; p.requests > 0 || p.gone {
		return
	}
	if p.lapse != nil {
		p.lapse.Reset(keepPlace)
		return
	}
	p.lapse = time.AfterFunc(keepPlace, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.remove(name, func(other *place) bool { return other == p && p.requests == 0 })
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
	queue = slices.DeleteFunc(queue, func(p *place) bool {
		if p.gone = selected(p); p.gone {
			q.places--
			p.changed.Announce()
			if p.lapse != nil {
				p.lapse.Stop()
			}
		}
		return p.gone
	})
	if len(queue) == 0 {
		delete(q.byName, name)
		return
	}
	if q.byName[name] = queue; first.gone {
		queue[0].changed.Announce()
	}
}

// length returns the number of waiters of a lock.
func (q *queues) length(name string) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.byName[name])
}
