package blocking

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

const (
	// turnTime is how long a turn waits for its pop. After that, the waiter's node counts as dead.
	turnTime = time.Second
	// rejoinTime is how long a waiter from another primary gets no turn. Earlier ones may still be on their way.
	rejoinTime = 200 * time.Millisecond
)

// ticket says since when a client has waited. It restores the order when a waiter joins a line again.
type ticket struct {
	// Clock is the cluster's clock.
	Clock  uint64 `json:"clock"`
	Node   string `json:"node"`
	Number uint64 `json:"number"`
}

func (t ticket) after(other ticket) bool {
	return cmp.Or(cmp.Compare(t.Clock, other.Clock), cmp.Compare(t.Node, other.Node), cmp.Compare(t.Number, other.Number)) > 0
}

// placeID names the place of a waiter on one node. A waiter that joins again has a new one.
type placeID struct {
	Ticket ticket `json:"ticket"`
	Cycle  int    `json:"round"`
}

// place is a waiter in the lines of its keys. The mutex of the lines guards it.
type place struct {
	id   placeID
	kind valuetype.Type
	// order is what the lines are sorted by. It is the ticket, unless that would put a fresh place
	// ahead of one that has arrived earlier.
	order ticket
	// keys are the stored keys in whose lines it is. With a turn, that is only one.
	keys []string
	// held is set while it may not get a turn.
	held    bool
	hasTurn bool
	// timer ends held, or the turn.
	timer *time.Timer
	// woken is closed when it gets a turn or is removed, and gone when it is removed.
	woken, gone chan struct{}
}

// lines are the waiters for the keys that one node leads. They are only in memory.
//
// Invariants:
//   - No line is empty, and a place is in the line of each of its keys until it is gone.
//   - A line has at most one turn. So waiters get elements in their order.
//   - A reader of a stream takes nothing, so it gets no turn. Each write of a key removes its readers.
type lines struct {
	// any is set if there is a line, so that commits need not take mu otherwise.
	any atomic.Bool

	mu     sync.Mutex
	byKey  map[string]*line
	places map[placeID]*place
	// latest is the latest order that a place has had.
	latest ticket
}

func newLines() *lines { return &lines{byKey: map[string]*line{}, places: map[placeID]*place{}} }

// arrival says where a place enters a line.
type arrival int

const (
	// arrivalNew is at the end.
	arrivalNew arrival = iota
	// arrivalRejoined is by its ticket.
	arrivalRejoined
	// arrivalMoved is like arrivalRejoined, after a change of the primary.
	arrivalMoved
)

// join adds a place. The caller then reads the keys, and passes the result to [lines.recordSizes] with commits.
func (l *lines) join(id placeID, kind valuetype.Type, keys []string, how arrival) (p *place, commits []uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.remove(l.places[id])
	p = &place{id: id, kind: kind, order: id.Ticket, keys: keys, held: how == arrivalMoved, woken: make(chan struct{}), gone: make(chan struct{})}
	l.places[id] = p
	if id.Ticket.after(l.latest) {
		l.latest = id.Ticket
	}
	if how == arrivalNew {
		p.order = l.latest
	}
	for _, key := range keys {
		ln := l.byKey[key]
		if ln == nil {
			ln = &line{places: map[valuetype.Type][]*place{}}
			l.byKey[key] = ln
		}
		ln.add(p)
		commits = append(commits, ln.commits)
	}
	l.any.Store(true)
	if p.held {
		p.timer = time.AfterFunc(rejoinTime, func() { l.release(p) })
	}
	return p, commits
}

// release lets a held place get a turn.
func (l *lines) release(p *place) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p.held = false
	for _, key := range p.keys {
		l.advance(key)
	}
}

// recordSizes records the sizes of some keys, unless a commit has brought newer ones.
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

// committed is the listener for commits.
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

// The following methods need the mutex.

func (l *lines) removeReaders(key string) {
	ln := l.byKey[key]
	if ln == nil {
		return
	}
	for _, p := range slices.Clone(ln.places[valuetype.Stream]) {
		l.remove(p)
	}
}

// advance gives the first waiter for a key a turn, if there is an element for it.
func (l *lines) advance(key string) {
	ln := l.byKey[key]
	if ln == nil {
		return
	}
	p := ln.next()
	if p == nil {
		return
	}
	ln.turn = p
	others := p.keys
	p.keys = []string{key}
	p.hasTurn = true
	p.timer = time.AfterFunc(turnTime, func() { l.expireTurn(p) })
	close(p.woken)
	l.leaveLines(p, slices.DeleteFunc(slices.Clone(others), func(other string) bool { return other == key }))
}

// remove removes a place, unless it is nil or gone.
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

// leaveLines takes a place out of some lines, and then lets these advance.
func (l *lines) leaveLines(p *place, keys []string) {
	for _, key := range keys {
		ln := l.byKey[key]
		ln.remove(p)
		if len(ln.places) == 0 {
			delete(l.byKey, key)
		}
	}
	l.any.Store(len(l.byKey) > 0)
	for _, key := range keys {
		l.advance(key)
	}
}

// The following methods take the mutex.

// expireTurn ends a turn that was not used. It removes all places of that node, or each would delay the
// line in the same way. A node that is alive joins again.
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

// endWait ends the call that has waited on a place. It returns the key of its turn, or else removes it.
func (l *lines) endWait(p *place) (key string, hasTurn bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.hasTurn {
		return p.keys[0], true
	}
	l.remove(p)
	return "", false
}

// leave removes a place, also one with a turn.
func (l *lines) leave(id placeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.remove(l.places[id])
}

// useTurn reports whether a place has a turn, which then lasts until it leaves.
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

// otherWaiters returns the number of waiters for the elements of a key, without the place with an ID. It also
// returns a channel that is closed when the last has left.
func (l *lines) otherWaiters(id placeID, key string, kind valuetype.Type) (waiters int, served <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ln := l.byKey[key]
	if ln == nil || len(ln.places[kind]) == 0 {
		return 0, nil
	}
	places := ln.places[kind]
	waiters = len(places)
	if own := l.places[id]; own != nil && slices.Contains(own.keys, key) {
		waiters--
	}
	return waiters, places[len(places)-1].gone
}
