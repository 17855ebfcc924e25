package scripting

import (
	"context"
	"hash/maphash"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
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

// takeTurn waits until no other request repeats the script, or until the deadline. Without locks,
// their attempts would keep invalidating each other.
func (u *unstableScripts) takeTurn(caller *route.Caller, hash uint64, deadline time.Time) (release func()) {
	caller.Task.Leave()
	defer caller.Task.Return()
	ctx, cancel := context.WithDeadline(caller.Context, deadline)
	defer cancel()
	turn := u.turns[hash%unstableSlots]
	select {
	case turn <- struct{}{}:
		return func() { <-turn }
	case <-ctx.Done():
		return func() {}
	}
}
