package blocking

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

const (
	// turnTime is how long a primary waits for the pop of a waiter that it has allowed to pop (see
	// [line]). After that, it takes the waiter's node for dead, and serves the next waiter.
	turnTime = time.Second
	// rejoinTime is how long a waiter may not pop after it has come over from a key's previous
	// primary. Waiters that began earlier may still be on their way to the new primary, and should be
	// served first.
	rejoinTime = 200 * time.Millisecond
)

// ticket says when a client began to wait. The client's node makes it once for each command. Lines of
// waiters are sorted by it, so a waiter that has to join a [line] again keeps its position. For
// example, A begins to wait before B, and the primary fails. Even if B reaches the new primary first,
// A's earlier ticket puts A ahead.
type ticket struct {
	// Clock is the cluster's clock at the start of the command. Node, the client's node, and Number,
	// which counts that node's waiters, make the ticket unique.
	Clock  uint64 `json:"clock"`
	Node   string `json:"node"`
	Number uint64 `json:"number"`
}

// compare returns a negative number if t is ahead of other, and a positive one if it is behind.
func (t ticket) compare(other ticket) int {
	return cmp.Or(cmp.Compare(t.Clock, other.Clock), cmp.Compare(t.Node, other.Node), cmp.Compare(t.Number, other.Number))
}

// placeID identifies a [place] in the calls between nodes. Ticket identifies the waiter, and Cycle is
// the number of its current [waiter.cycle], or 0 before the first. So a late message about an earlier
// cycle cannot remove the waiter's current place.
type placeID struct {
	Ticket ticket `json:"ticket"`
	Cycle  int    `json:"round"`
}

// place is a primary's record of one waiter. It is in the [line] of each of the waiter's keys that
// this node leads. For example, "BLPOP a b 0" has one place in two lines if a and b have the same
// primary. Otherwise it has a place on each of the two primaries. [lines.mu] guards it.
type place struct {
	id   placeID
	kind valuetype.Type
	// order is the value by which the lines are sorted. A waiter that joins again uses its [ticket],
	// the time at which it began to wait. A new waiter uses the highest ticket that this node has seen,
	// which puts it at the end. Its own ticket could put it ahead of a waiter that has arrived earlier,
	// because tickets come from the clients' nodes, whose clocks differ slightly.
	order ticket
	// keys are the keys in whose lines the waiter is, each with the first byte that names its
	// database. When it is allowed to pop from one of them, it leaves the other lines, and only that
	// key remains.
	keys []string
	// held is set for [rejoinTime] after the waiter has come over from another primary. It may not pop
	// meanwhile. hasTurn is set while it is the waiter that may pop (see [line]).
	held    bool
	hasTurn bool
	// timer clears held after [rejoinTime], or ends an unused turn after [turnTime].
	timer *time.Timer
	// woken is closed when the waiter may pop or is removed, and wakes the call that waits for it.
	// gone is closed only when it is removed.
	woken, gone chan struct{}
}

// Compare orders the waiters by [place.order].
func (p *place) Compare(other *place) int { return p.order.compare(other.order) }

// lines has the [line] of waiters for each key whose primary is this node. The lines are only in
// memory. After a failover, the waiters join those of the new primary.
//
// Invariants:
//   - No line is empty. A [place] is in the line of each key in its field keys, until it is removed.
//   - In each line, at most one waiter has the turn to pop. So waiters get elements in their order.
//   - XREAD removes nothing, so it needs no turn. Each write of a key wakes and removes all XREADs
//     that wait for it.
type lines struct {
	// any is set while any key has waiters. Without waiters, a commit then need not lock mu.
	any atomic.Bool

	mu     sync.Mutex
	byKey  map[string]*line
	places map[placeID]*place
	// latest is the highest [ticket] of all waiters that have joined. A new waiter gets it as its
	// [place.order], and so enters behind all others.
	latest ticket
}

func newLines() *lines { return &lines{byKey: map[string]*line{}, places: map[placeID]*place{}} }

// arrival says why a waiter joins a [line], and so where it enters. The numbers travel between nodes.
type arrival int

const (
	// arrivalNew is for a waiter that joins for the first time. It enters at the end.
	arrivalNew arrival = iota
	// arrivalRejoined is for a waiter that has waited before. It enters at the position of its
	// [ticket].
	arrivalRejoined
	// arrivalMoved is for a waiter one of whose keys has got another primary. It enters at the
	// position of its [ticket], but may not pop for [rejoinTime].
	arrivalMoved
)

// join adds a waiter to the [line] of each of its keys, and replaces an earlier place with the same ID.
// It also returns the number of writes that each line has seen. The caller then reads the keys, and
// passes their sizes and these numbers to [lines.recordSizes]. It joins before it reads, so that it
// cannot miss a push between the two.
func (l *lines) join(id placeID, kind valuetype.Type, keys []string, how arrival) (p *place, commits []uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.remove(l.places[id])
	p = &place{id: id, kind: kind, order: id.Ticket, keys: keys, held: how == arrivalMoved, woken: make(chan struct{}), gone: make(chan struct{})}
	l.places[id] = p
	if id.Ticket.compare(l.latest) > 0 {
		l.latest = id.Ticket
	}
	if how == arrivalNew {
		p.order = l.latest
	}
	for _, key := range keys {
		ln := l.byKey[key]
		if ln == nil {
			ln = &line{}
			l.byKey[key] = ln
		}
		ln.places.Add(kind, p)
		commits = append(commits, ln.commits)
	}
	l.any.Store(true)
	if p.held {
		p.timer = time.AfterFunc(rejoinTime, func() { l.release(p) })
	}
	return p, commits
}

// release ends the [rejoinTime] of a waiter that has come over from another primary. It may pop from
// now on.
func (l *lines) release(p *place) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p.held = false
	for _, key := range p.keys {
		l.advance(key)
	}
}

// recordSizes records the sizes that a read has found for some keys, and lets the first waiter of each
// key pop if there is an element. commits is the result of [lines.join] from before the read. If a key
// was written since, the read may be outdated, and the [line] keeps the size from that write.
func (l *lines) recordSizes(keys []string, commits []uint64, sizes []size) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, key := range keys {
		if ln := l.byKey[key]; ln != nil && ln.commits == commits[i] {
			ln.size = sizes[i]
		}
		l.advance(key)
	}
}

// committed is called with the writes of each log entry that this node commits. For each written key
// that has waiters, it records the new size, wakes the XREADs, and lets the first waiter pop if there
// is an element.
func (l *lines) committed(_ int, effects []effect.Effect) {
	if !l.any.Load() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var written []string
	for i := range effects {
		if ln := l.byKey[string(effects[i].Key)]; ln != nil {
			ln.commits++
			ln.size = sizeAfter(&effects[i])
			written = append(written, string(effects[i].Key))
		}
	}
	for _, key := range written {
		l.removeReaders(key)
		l.advance(key)
	}
}

func sizeAfter(e *effect.Effect) size {
	c, err := collection.Open(e.Type, e.Value, nil)
	if err != nil { // it is a string, or deleted
		return size{}
	}
	return size{exists: true, kind: e.Type, elements: c.Len()}
}

// The caller of the following methods holds l.mu.

func (l *lines) removeReaders(key string) {
	ln := l.byKey[key]
	if ln == nil {
		return
	}
	for _, p := range slices.Clone(ln.places.Of(valuetype.Stream)) {
		l.remove(p)
	}
}

// advance gives the first waiter for a key the turn to pop, if the key has an element and no other
// waiter has the turn. That waiter needs only one element, so it leaves the lines of its other keys.
func (l *lines) advance(key string) {
	ln := l.byKey[key]
	if ln == nil {
		return
	}
	p := ln.next()
	if p == nil {
		return
	}
	ln.places.Wake(p.kind, p)
	others := p.keys
	p.keys = []string{key}
	p.hasTurn = true
	p.timer = time.AfterFunc(turnTime, func() { l.expireTurn(p) })
	close(p.woken)
	l.leaveLines(p, slices.DeleteFunc(slices.Clone(others), func(other string) bool { return other == key }))
}

// remove removes a waiter from all its lines, and wakes the call that waits for it. It does nothing if
// p is nil or already removed.
func (l *lines) remove(p *place) {
	if p == nil || l.places[p.id] != p {
		return
	}
	delete(l.places, p.id)
	if p.timer != nil {
		p.timer.Stop()
	}
	if !p.hasTurn {
		close(p.woken)
	}
	close(p.gone)
	keys := p.keys
	p.keys = nil
	p.hasTurn = false
	l.leaveLines(p, keys)
}

// leaveLines removes a waiter from the lines of some keys. In each of them, the next waiter may then
// get the turn to pop.
func (l *lines) leaveLines(p *place, keys []string) {
	for _, key := range keys {
		ln := l.byKey[key]
		ln.places.Remove(p.kind, p)
		if ln.places.IsEmpty() {
			delete(l.byKey, key)
		}
	}
	l.any.Store(len(l.byKey) > 0)
	for _, key := range keys {
		l.advance(key)
	}
}

// The following methods lock l.mu themselves.

// expireTurn removes a waiter that was allowed to pop, and has not done so within [turnTime]. Its node
// may be dead or cut off. So expireTurn also removes that node's other waiters, except those that may
// pop now: each of them would delay its [line] for as long again. If the node is alive, its waiters join
// again.
func (l *lines) expireTurn(late *place) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.places[late.id] != late {
		return
	}
	for _, p := range l.places {
		if p.id.Ticket.Node == late.id.Ticket.Node && !p.hasTurn {
			l.remove(p)
		}
	}
	l.remove(late)
}

// endWait is called when [Service.awaitTurn] stops waiting. If the waiter has got the turn to pop,
// endWait returns the key, and the waiter stays first in that line until it pops. Otherwise it removes
// the waiter.
func (l *lines) endWait(p *place) (key string, hasTurn bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.hasTurn {
		return p.keys[0], true
	}
	l.remove(p)
	return "", false
}

// leave removes a waiter from its lines, if it is in any. If it had the turn to pop, the next waiter
// gets it.
func (l *lines) leave(id placeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.remove(l.places[id])
}

// leaveSoon is like [lines.leave], but a waiter that has the turn keeps it for [turnTime] first.
func (l *lines) leaveSoon(id placeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.places[id]; p != nil {
		p.timer = time.AfterFunc(turnTime, func() { l.leave(id) })
	}
}

// useTurn reports whether it is a waiter's turn to pop. If so, the turn no longer expires, because the
// pop has arrived and may take a while to commit. The caller must end the turn with [lines.leave].
func (l *lines) useTurn(id placeID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.places[id]
	if p == nil || !p.hasTurn {
		return false
	}
	p.timer.Stop()
	return true
}

// otherWaiters returns how many waiters expect an element of this type from a key, apart from the one
// with the ID. The channel is closed when the waiter that is now the last in that line has been served
// or has left.
func (l *lines) otherWaiters(id placeID, key string, kind valuetype.Type) (waiters int, served <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ln := l.byKey[key]
	if ln == nil || len(ln.places.Of(kind)) == 0 {
		return 0, nil
	}
	places := ln.places.Of(kind)
	waiters = len(places)
	if own := l.places[id]; own != nil && slices.Contains(own.keys, key) {
		waiters--
	}
	return waiters, places[len(places)-1].gone
}
