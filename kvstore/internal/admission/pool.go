package admission

import (
	"slices"
	"time"
)

const (
	// stuckAfter is how long the head of a queue must not have advanced before the pool evicts a
	// holder. On an overloaded node all clients seem slow, but there the queues move.
	stuckAfter = 500 * time.Millisecond
	// checkInterval limits how often the pool looks for slow holders in one lane.
	checkInterval = 50 * time.Millisecond
	// newestFirstTime is how long a lane serves its queue in reverse after it has found a slow holder.
	newestFirstTime = 2 * time.Second
)

// pool is the memory of large requests and responses, and of small ones that exceed their quota. A request
// waits until the pool has room. The node does not read from its connection meanwhile, so TCP slows the
// sender down. The lock of the controller guards the pool.
//
// Every request begins in the fast lane. If its client falls behind [fastPace], it continues in the slow lane.
// So slow clients wait for each other, and the others pass them.
//
// A reservation may hold memory in one lane while it waits for another. That cannot deadlock, because each
// lane has its overdraft, and an overdrawn reservation never waits for the pool.
type pool struct {
	fast, slow *lane
	// forwarded replaces the fast lane for the HTTP requests of other nodes. Those hold memory in their own
	// fast lanes, so two nodes could otherwise wait for each other.
	forwarded *lane
	tickets   uint64
}

// newPool returns the pool of a node that executes some large requests at once, each with up to requestBytes.
func newPool(requestBytes, atOnce int) pool {
	return pool{
		fast:      newLane(atOnce*requestBytes, fastPace),
		slow:      newLane((atOnce+1)*requestBytes, slowPace),
		forwarded: newLane((atOnce-1)*requestBytes, fastPace),
	}
}

func (p *pool) bytes() int { return p.fast.bytes() + p.slow.bytes() + p.forwarded.bytes() }

// request asks for a reservation to grow. It has either done so on return, or waits in a queue.
func (p *pool) request(r *Reservation, bytes int, now time.Time) {
	if r.pooled == 0 {
		p.enter(r)
	}
	if !r.isSlow && r.meter.isBehind(fastPace, now) {
		r.isSlow = true
		r.home.noteSlowHolder(now)
	}
	target := r.home
	if r.isSlow {
		target = p.slow
	}
	if r.isOverdrawn() && (target == r.lane || !target.admits(r, bytes)) {
		r.pooled = bytes
		return
	}
	if r.isOverdrawn() {
		r.place(target, bytes, false)
	} else {
		r.wanted = bytes
		target.enqueue(r)
	}
	p.dispatch(now)
	p.relieve(target, now)
}

// enter begins a stay in the pool.
func (p *pool) enter(r *Reservation) {
	p.tickets++
	r.ticket = p.tickets
	r.forgetPace()
}

// hold gives a reservation the memory for its response, even if its lane has no room.
func (p *pool) hold(r *Reservation, bytes int, now time.Time) {
	l := r.lane
	if l == nil {
		p.enter(r)
		l = r.home
	}
	r.place(l, bytes, false)
	p.dispatch(now)
	p.relieve(l, now)
}

// release ends a stay in the pool.
func (p *pool) release(r *Reservation, now time.Time) {
	l := r.lane
	wasEvicted := r.evicted
	l.remove(r)
	r.pooled = 0
	r.forgetPace()
	p.dispatch(now)
	if wasEvicted {
		p.relieve(l, now)
	} else {
		l.completedAt = now
	}
}

// dispatch admits waiting reservations for as long as a lane has room.
func (p *pool) dispatch(now time.Time) {
	for {
		admitted := p.fast.admitNext(now) || p.slow.admitNext(now) || p.forwarded.admitNext(now)
		if !admitted {
			return
		}
	}
}

// check is called several times a second by each reservation that waits in a lane.
func (p *pool) check(l *lane, now time.Time) {
	if !l.wasJustChecked(now) {
		p.dispatch(now) // the order of the queue may have changed
		p.relieve(l, now)
	}
}

// relieve frees memory in a lane that is short of it. It moves slow holders to the slow lane. It evicts one only
// if that is full, and the lane is stuck.
func (p *pool) relieve(l *lane, now time.Time) {
	if !l.isShort() || l.wasJustChecked(now) && !l.isStuck(now) {
		return
	}
	l.checkedAt = now
	late := l.holders.behind(l.pace, now)
	if len(late) == 0 {
		return
	}
	l.noteSlowHolder(now)
	if i := slices.Index(late, l.overdrawn); i > 0 { // it goes first, because the overdraft fits any request
		late = slices.Insert(slices.Delete(late, i, i+1), 0, l.overdrawn)
	}
	for _, r := range late {
		if l != p.slow && !r.evicted && p.slow.admits(r, r.pooled) {
			r.isSlow = true
			r.moveTo(p.slow)
		}
	}
	p.dispatch(now)
	if l.isStuck(now) {
		l.evictOne(late, now)
	}
}

// noteSlowHolder decides the order of the queue after a holder has turned out to be slow. If no request
// completes, the queue may have hundreds of further slow clients, and each needs a second to show that. A request
// that has arrived after them should not wait for all. So the lane then serves the newest first, and lets it
// overdraw.
func (l *lane) noteSlowHolder(now time.Time) {
	if l.isStuck(now) || l.isShort() && now.Sub(l.completedAt) >= stuckAfter {
		l.newestFirstUntil = now.Add(newestFirstTime)
	}
}

func (l *lane) wasJustChecked(now time.Time) bool { return now.Sub(l.checkedAt) < checkInterval }

func (l *lane) isStuck(now time.Time) bool { return l.isShort() && now.Sub(l.advancedAt) >= stuckAfter }

// evictOne evicts the first of some holders that is still in the lane, if that helps. It evicts no further one
// while an earlier one has yet to release its memory.
func (l *lane) evictOne(late []*Reservation, now time.Time) {
	late = slices.DeleteFunc(late, func(r *Reservation) bool {
		return r.lane != l || !r.canReject && !r.meter.isBehind(keptPace, now)
	})
	if len(late) == 0 {
		return
	}
	victim := late[0]
	if i := slices.IndexFunc(late, func(r *Reservation) bool { return r.evicted }); i >= 0 {
		victim = late[i]
	}
	needsOverdraft := len(l.waiting) > 0 && l.waiter(0, now).wanted > l.limit
	if needsOverdraft && victim != l.overdrawn && !victim.evicted {
		return
	}
	victim.evicted = true
	victim.client.Evict()
}
