package execute

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// A node remembers at least this many absent keys of each kind, and at most twice as many.
const (
	// maxWatched is for the keys of WATCH. It leaves room for other clients beside the largest WATCH.
	maxWatched = 1 << 18
	// maxFetched is for the keys that transactions fetch. It is enough for the largest read without locks,
	// which compares the numbers of two fetches.
	maxFetched = 1 << 17
)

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
	// The kinds are apart so that reads of absent keys, such as the misses of MGET, cannot make the node
	// forget watched ones. A key that is in both has the same number there.
	watched, fetched recentKeys
}

// recentKeys maps the hashes of absent keys to their numbers. Numbers are added to young. When that is
// full, it replaces old, whose keys are forgotten. This bounds the memory.
type recentKeys struct{ young, old map[uint64]uint64 }

// number returns 0 for a key that is not remembered.
func (r *recentKeys) number(hash uint64) uint64 { return max(r.young[hash], r.old[hash]) }

func (r *recentKeys) add(hash, number uint64, limit int) {
	if r.young == nil || len(r.young) >= limit {
		r.old = r.young
		r.young = map[uint64]uint64{}
	}
	r.young[hash] = number
}

func (r *recentKeys) remove(hash uint64) {
	delete(r.young, hash)
	delete(r.old, hash)
}

// of returns the number that stands in for the version of a key that is absent now: see [Absences]. It
// gives the key a new one if it has none. isWatch is set if a client's WATCH may be asking.
func (a *Absences) of(key []byte, isWatch bool) uint64 {
	hash := maphash.Bytes(absenceSeed, key)
	a.mu.Lock()
	defer a.mu.Unlock()
	number := max(a.watched.number(hash), a.fetched.number(hash))
	if number == 0 {
		number = a.last.Add(1)
	}
	if isWatch {
		a.watched.add(hash, number, maxWatched)
	} else {
		a.fetched.add(hash, number, maxFetched)
	}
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
			a.watched.remove(hash)
			a.fetched.remove(hash)
		}
	}
}
