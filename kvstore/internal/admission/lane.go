package admission

import (
	"cmp"
	"slices"
	"time"
)

// lane is a part of the pool, with its own limit and its own queue. The lock of the controller guards it.
//
// Half-read requests could fill a lane, and each would then wait for the others. So one holder at a time may
// overdraw: its memory does not count, and grows without a wait. That holder can always finish, and then the
// next one overdraws. The memory of a lane is thus at most its limit plus that of one request.
//
// Invariant: used is the sum of the bytes of all holders except overdrawn.
type lane struct {
	limit int
	pace  pace

	used      int
	holders   holders
	overdrawn *Reservation
	// waiting are the reservations that want to grow, sorted by their tickets. So a request that is half read
	// goes before one that has not begun.
	waiting []*Reservation

	// advancedAt is when the head of the queue was last admitted, completedAt when a holder last ended without
	// an eviction, and checkedAt when the pool last looked for slow holders.
	advancedAt, completedAt, checkedAt time.Time
	// Until newestFirstUntil, the lane serves its queue in reverse: see [lane.noteSlowHolder].
	newestFirstUntil time.Time
}

func newLane(limit int, demanded pace) *lane {
	return &lane{limit: limit, pace: demanded, holders: holders{}}
}

func (l *lane) bytes() int {
	if l.overdrawn != nil {
		return l.used + l.overdrawn.pooled
	}
	return l.used
}

// fits reports whether a reservation can have some bytes in this lane without overdrawing.
func (l *lane) fits(r *Reservation, bytes int) bool {
	others := l.used
	if r.lane == l && r != l.overdrawn {
		others -= r.pooled
	}
	return others+bytes <= l.limit
}

func (l *lane) admits(r *Reservation, bytes int) bool { return l.overdrawn == nil || l.fits(r, bytes) }

// isShort reports whether the lane lacks memory.
func (l *lane) isShort() bool { return len(l.waiting) > 0 || l.used > l.limit }

// add counts a reservation that is in no lane. It overdraws if that is possible, and necessary or preferred.
func (l *lane) add(r *Reservation, prefersOverdraft bool) {
	if l.overdrawn == nil && (prefersOverdraft || !l.fits(r, r.pooled)) {
		l.overdrawn = r
	} else {
		l.used += r.pooled
	}
	l.holders[r] = struct{}{}
	r.lane = l
}

// remove undoes add.
func (l *lane) remove(r *Reservation) {
	if r == l.overdrawn {
		l.overdrawn = nil
	} else {
		l.used -= r.pooled
	}
	delete(l.holders, r)
	r.lane = nil
}

func (l *lane) enqueue(r *Reservation) {
	at, _ := slices.BinarySearchFunc(l.waiting, r, func(a, b *Reservation) int { return cmp.Compare(a.ticket, b.ticket) })
	l.waiting = slices.Insert(l.waiting, at, r)
	r.queue = l
}

func (l *lane) dequeue(r *Reservation) {
	at := slices.Index(l.waiting, r)
	l.waiting = slices.Delete(l.waiting, at, at+1)
	r.queue = nil
}

func (l *lane) isNewestFirst(now time.Time) bool { return now.Before(l.newestFirstUntil) }

// waiter returns the reservation at a position in the queue. The head has position 0.
func (l *lane) waiter(position int, now time.Time) *Reservation {
	if l.isNewestFirst(now) {
		position = len(l.waiting) - 1 - position
	}
	return l.waiting[position]
}

// admitNext gives one waiting reservation its memory, and reports whether it could. Only a request that
// exceeds the whole lane can be overtaken: it needs the overdraft, which always goes to the head.
func (l *lane) admitNext(now time.Time) bool {
	for position := range l.waiting {
		r := l.waiter(position, now)
		if l.admits(r, r.wanted) {
			if position == 0 {
				l.advancedAt = now
			}
			l.dequeue(r)
			r.place(l, r.wanted, l.isNewestFirst(now))
			r.client.Wake()
			return true
		}
		if r.wanted <= l.limit {
			break
		}
	}
	return false
}

// place gives a reservation some bytes in a lane, in exchange for those that it has.
func (r *Reservation) place(l *lane, bytes int, prefersOverdraft bool) {
	if r.lane != nil {
		r.lane.remove(r)
	}
	r.pooled = bytes
	l.add(r, prefersOverdraft)
}

// moveTo moves the memory of a reservation to another lane. Unlike place, it is safe while the client runs.
func (r *Reservation) moveTo(l *lane) {
	r.lane.remove(r)
	l.add(r, false)
}

func (r *Reservation) isOverdrawn() bool { return r.lane != nil && r.lane.overdrawn == r }
