package primary

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// maxAbsences is the size of each of the two maps in [Absences]. So a node remembers at least this
// many absent keys, and at most twice as many.
const maxAbsences = 1 << 16

var absenceSeed = maphash.MakeSeed()

// Absences lets WATCH notice that an absent key was created and deleted again. For a key with a
// value, EXEC compares the version that WATCH saw with the present one. An absent key has no
// version, so it gets a number here, which it keeps until it is set.
//
// For example, WATCH k finds k absent, and gets the number 7. Another client runs SET k, which
// drops the number, and then DEL k. At EXEC, k is absent again but gets the number 8, so EXEC fails
// as it must.
//
// Forgetting a key is safe: it then gets a new number, as if it had been written. The zero value is
// ready to use.
type Absences struct {
	// last is the highest number that an absent key has got. While it is 0, no client has watched
	// an absent key, and writes need not look at the maps.
	last atomic.Uint64

	mu sync.Mutex
	// young and old map the hashes of absent keys to their numbers. Numbers are added to young.
	// When that is full, it replaces old, whose keys are forgotten. This bounds the memory.
	young, old map[uint64]uint64
}

// of returns the number that stands in for the version of a key that is absent now: see [Absences]. It
// gives the key a new one if it has none.
func (a *Absences) of(key []byte) uint64 {
	hash := maphash.Bytes(absenceSeed, key)
	a.mu.Lock()
	defer a.mu.Unlock()
	number := max(a.young[hash], a.old[hash])
	if number == 0 {
		number = a.last.Add(1)
	}
	if a.young == nil || len(a.young) >= maxAbsences {
		a.old = a.young
		a.young = map[uint64]uint64{}
	}
	a.young[hash] = number
	return number
}

// end records that the keys which the effects set are no longer absent. It drops the numbers that stood
// in for their versions (see [Absences]), so a key that is deleted again gets a new one.
func (a *Absences) end(effects []effect.Effect) {
	if a.last.Load() == 0 {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range effects {
		if effects[i].Kind == effect.Set {
			hash := maphash.Bytes(absenceSeed, effects[i].Key)
			delete(a.young, hash)
			delete(a.old, hash)
		}
	}
}
