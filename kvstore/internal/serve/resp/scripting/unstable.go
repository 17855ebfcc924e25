package scripting

import (
	"hash/maphash"
	"sync/atomic"
	"time"
)

// probeEvery is how often a request for an unstable script finds out whether it still is one.
const probeEvery = 2 * time.Second

// unstableScripts are those whose keys change from run to run. One that names a key by a counter is
// such a script, if several clients run it. A script may displace another, which costs only time.
type unstableScripts struct {
	seed  maphash.Seed
	slots [64]atomic.Pointer[unstableScript]
}

type unstableScript struct {
	hash      uint64
	nextProbe time.Time
}

func newUnstableScripts() *unstableScripts { return &unstableScripts{seed: maphash.MakeSeed()} }

func (u *unstableScripts) hash(source []byte) uint64 { return maphash.Bytes(u.seed, source) }

// find returns the slot of a script, and its entry there or nil.
func (u *unstableScripts) find(hash uint64) (*atomic.Pointer[unstableScript], *unstableScript) {
	slot := &u.slots[hash%uint64(len(u.slots))]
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
