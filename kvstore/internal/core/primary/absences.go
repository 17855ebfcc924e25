package primary

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// maxAbsences is how many absent keys a node remembers at least.
const maxAbsences = 1 << 16

var absenceSeed = maphash.MakeSeed()

// Absences number the periods in which keys are absent, for WATCH. A deleted key leaves no
// version, so nothing else shows that it was created and deleted again. Forgetting a key is safe:
// it then gets a new number, as if it had been written. The zero value is ready to use.
type Absences struct {
	// last is the last number. While it is 0, writes need not look at the maps.
	last atomic.Uint64

	mu sync.Mutex
	// young and old have the numbers by the hashes of the keys. young replaces old when it is full.
	young, old map[uint64]uint64
}

// of returns the number of the present absence of a key.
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

// end ends the absences of the keys that get a value.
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
