package storage

import "hash/maphash"

// recent is a cache that describes the items of recently written keys. A write
// needs to know which item it replaces, and looking that up in Badger takes longer
// than the write itself. The cache has a fixed size. Its user must hold
// Store.writeLock.
type recent struct {
	seeds [2]maphash.Seed
	sets  []recentSet
}

// recentSet is one bucket of the cache, with the most recently written key first.
type recentSet [4]recentItem

type recentItem struct {
	key  fingerprint
	item current
}

// fingerprint identifies a key in Badger. Two keys have the same fingerprint with a
// probability of 2^-128. Clients cannot provoke a collision, because the seeds are
// random.
type fingerprint [2]uint64

// recentSets is the default number of buckets. The cache then takes 10 MiB and holds
// 262,144 keys.
const recentSets = 1 << 16

func newRecent(sets int) *recent {
	return &recent{
		seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		sets:  make([]recentSet, sets),
	}
}

func (r *recent) fingerprint(key []byte) fingerprint {
	return fingerprint{maphash.Bytes(r.seeds[0], key), maphash.Bytes(r.seeds[1], key)}
}

func (r *recent) set(key fingerprint) *recentSet { return &r.sets[key[0]%uint64(len(r.sets))] }

// get returns the item of the key, if the cache has it.
func (r *recent) get(key fingerprint) (item current, known bool) {
	set := r.set(key)
	for i := range set {
		if set[i].key == key {
			return set[i].item, true
		}
	}
	return current{}, false
}

// put records the current item of the key.
func (r *recent) put(key fingerprint, item current) {
	set := r.set(key)
	at := 0
	for at < len(set)-1 && set[at].key != key {
		at++
	}
	copy(set[1:at+1], set[:at])
	set[0] = recentItem{key, item}
}

// clear empties the cache.
func (r *recent) clear() { clear(r.sets) }
