package script

import (
	"context"
	"hash/maphash"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// probeEvery is how often a request for an unstable script finds out whether it still is one.
const probeEvery = 2 * time.Second

// unstableScripts are those whose keys change from run to run. One that names a key by a counter is
// such a script, if several clients run it. A script may displace another, which costs only time.
type unstableScripts struct {
	seed  maphash.Seed
	slots [unstableSlots]atomic.Pointer[unstableScript]
	// turns have room for one request each.
	turns [unstableSlots]chan struct{}
	// slowTurns counts the requests that have had a turn for longer than their timeout would have allowed.
	slowTurns [unstableSlots]atomic.Uint64
}

const unstableSlots = 64

type unstableScript struct {
	hash      uint64
	nextProbe time.Time
}

func newUnstableScripts() *unstableScripts {
	u := &unstableScripts{seed: maphash.MakeSeed()}
	for i := range u.turns {
		u.turns[i] = make(chan struct{}, 1)
	}
	return u
}

func (u *unstableScripts) hash(source []byte) uint64 { return maphash.Bytes(u.seed, source) }

// find returns the slot of a script, and its entry there or nil.
func (u *unstableScripts) find(hash uint64) (*atomic.Pointer[unstableScript], *unstableScript) {
	slot := &u.slots[hash%unstableSlots]
	if known := slot.Load(); known != nil && known.hash == hash {
		return slot, known
	}
	return slot, nil
}

func newUnstableScript(hash uint64) *unstableScript {
	return &unstableScript{hash: hash, nextProbe: time.Now().Add(probeEvery)}
}

func (u *unstableScripts) add(hash uint64) {
	slot, _ := u.find(hash)
	slot.Store(newUnstableScript(hash))
}

func (u *unstableScripts) remove(hash uint64) {
	if slot, known := u.find(hash); known != nil {
		slot.Store(nil)
	}
}

// skipsAttempts reports whether a request for a script begins with its locks.
func (u *unstableScripts) skipsAttempts(hash uint64) bool {
	slot, known := u.find(hash)
	if known == nil {
		return false
	}
	if time.Now().Before(known.nextProbe) {
		return true
	}
	isProbe := slot.CompareAndSwap(known, newUnstableScript(hash))
	return !isProbe
}

// takeTurn waits until no other request repeats the script, or until no time is left. Without locks,
// their attempts would keep invalidating each other.
//
// The requests before this one end within their timeouts, unless they are large or wait for a large one.
// So only they can make it wait longer than its own timeout, and that time is given back.
func (u *unstableScripts) takeTurn(caller *route.Caller, hash uint64, shared *sharedTime) (endTurn func()) {
	caller.Task.Leave()
	defer caller.Task.Return()
	ctx, cancel := context.WithDeadline(caller.Context, shared.latest)
	defer cancel()
	turn := u.turns[hash%unstableSlots]
	slowTurns := &u.slowTurns[hash%unstableSlots]
	before := slowTurns.Load()
	select {
	case turn <- struct{}{}:
	case <-ctx.Done():
		return func() {}
	}
	if slowTurns.Load() != before {
		shared.renew()
	}
	renewals := shared.renewals
	return func() {
		if shared.renewals > renewals {
			slowTurns.Add(1)
		}
		<-turn
	}
}
