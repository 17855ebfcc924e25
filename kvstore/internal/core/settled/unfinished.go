package settled

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// name is the hash of a key as its client has named it. It stands for that key in all databases,
// and for the pages of its collection. If two keys have the same hash, a read of one only goes to
// the primary while the other is written.
type name uint64

const (
	// recentNames is how many of the last written names a copy remembers. A read during which more
	// are written in its partition cannot tell whether its key is among them, and goes to the primary.
	recentNames = 256
	// keptNames is the number of unfinished writes above which their memory is freed afterwards.
	keptNames = 4096
)

// Unfinished has the keys of one copy that are not settled. These are the keys that an uncommitted
// entry of its log writes, and those that an intent locks. It is safe for concurrent use.
//
// Invariant: open counts how often each name occurs in writes, intentChanges and intents.
type Unfinished struct {
	hash func(key []byte) uint64

	// written counts the names that have ever become unfinished. It rises after open has them.
	written atomic.Uint64
	// anyOpen is set while open has a name. Otherwise a reader need not take mu.
	anyOpen atomic.Bool
	// loaded is set when intents also has those that were committed before this value was made.
	loaded atomic.Bool

	mu   sync.Mutex
	open map[name]int32
	// recent has the last names that were counted in written, each at its number modulo recentNames.
	recent *[recentNames]name
	// writes and intentChanges are those of the uncommitted entries, in the order of the log.
	writes        []write
	intentChanges []intentChange
	// intents has the names that each committed intent locks, by its stored key. A deleted intent stays
	// with no names, so that a slow load cannot bring it back. A primary reuses a few such keys.
	intents map[string][]name
	// replacements counts the calls of Replaced.
	replacements uint64
	// mostOpen is the largest size that open has had.
	mostOpen int

	// loading lets only one reader load the intents.
	loading sync.Mutex
}

// write says that the entry at an LSN writes a key.
type write struct {
	lsn  uint64
	name name
}

// intentChange says that the entry at an LSN stores an intent, or deletes it if there are no names.
type intentChange struct {
	lsn   uint64
	key   string
	names []name
}

// NewUnfinished returns the state for a new copy. Clients must not be able to predict hash.
func NewUnfinished(hash func(key []byte) uint64) *Unfinished {
	return &Unfinished{hash: hash, open: map[name]int32{}, intents: map[string][]name{}}
}

// Logged records the effects of an entry that has entered the log. It replaces all entries from that
// LSN on. The copy must call it before it acknowledges the entry.
func (u *Unfinished) Logged(lsn uint64, effects []effect.Effect) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.dropFrom(lsn)
	for i := range effects {
		e := &effects[i]
		if e.Key[0] == txn.IntentSpace {
			if err := u.logIntent(lsn, e); err != nil {
				return err
			}
		} else if key := command.NameOf(e.Key); key != nil {
			u.logWrite(write{lsn: lsn, name: name(u.hash(key))})
		}
	}
	return nil
}

func (u *Unfinished) logWrite(w write) {
	if n := len(u.writes); n > 0 && u.writes[n-1] == w { // a further page of the same collection
		return
	}
	u.writes = append(u.writes, w)
	u.begin(w.name)
}

func (u *Unfinished) logIntent(lsn uint64, e *effect.Effect) error {
	change := intentChange{lsn: lsn, key: string(e.Key)}
	if e.Kind == effect.Set {
		var err error
		if change.names, err = u.lockedBy(e.Value); err != nil {
			return err
		}
	}
	u.intentChanges = append(u.intentChanges, change)
	u.begin(change.names...)
	return nil
}

// lockedBy returns the names that a stored intent locks.
func (u *Unfinished) lockedBy(stored []byte) ([]name, error) {
	intent, err := txn.DecodeIntent(stored)
	names := make([]name, len(intent.Keys))
	for i, key := range intent.Keys {
		names[i] = name(u.hash(key))
	}
	return names, err
}

// dropFrom forgets the uncommitted entries from an LSN on, which a new primary has replaced.
func (u *Unfinished) dropFrom(lsn uint64) {
	for n := len(u.writes); n > 0 && u.writes[n-1].lsn >= lsn; n-- {
		u.end(u.writes[n-1].name)
		u.writes = u.writes[:n-1]
	}
	for n := len(u.intentChanges); n > 0 && u.intentChanges[n-1].lsn >= lsn; n-- {
		u.end(u.intentChanges[n-1].names...)
		u.intentChanges = slices.Delete(u.intentChanges, n-1, n)
	}
}

// Committed records that the entries through lsn are committed. Reads must already find their writes.
func (u *Unfinished) Committed(lsn uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.commitThrough(lsn)
}

func (u *Unfinished) commitThrough(lsn uint64) {
	n := 0
	for ; n < len(u.writes) && u.writes[n].lsn <= lsn; n++ {
		u.end(u.writes[n].name)
	}
	u.writes = slices.Delete(u.writes, 0, n)

	n = 0
	for ; n < len(u.intentChanges) && u.intentChanges[n].lsn <= lsn; n++ {
		change := &u.intentChanges[n]
		u.end(u.intents[change.key]...)
		u.intents[change.key] = change.names
	}
	u.intentChanges = slices.Delete(u.intentChanges, 0, n)

	if len(u.open) == 0 && u.mostOpen > keptNames {
		u.open = map[name]int32{}
		u.writes = nil
		u.mostOpen = 0
	}
}

// Replaced records that a copy from another node has replaced the committed keys, and with them the
// intents. That copy includes the entries through lsn. The reads that are under way then fail.
func (u *Unfinished) Replaced(lsn uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.loaded.Store(false)
	u.replacements++
	u.written.Add(recentNames + 1)
	// These entries must not wait for the next commit. An old deletion of an intent would then hide a
	// newer intent that the copy has under the same key.
	u.commitThrough(lsn)
	for _, names := range u.intents {
		u.end(names...)
	}
	clear(u.intents)
}

// load adds the intents that were committed before this value was made, or came with a copy. each
// passes them to its argument, and may block.
func (u *Unfinished) load(each func(func(key, value []byte) error) error) error {
	u.loading.Lock()
	defer u.loading.Unlock()
	if u.loaded.Load() {
		return nil
	}
	u.mu.Lock()
	replacements := u.replacements
	u.mu.Unlock()

	stored := map[string][]name{}
	err := each(func(key, value []byte) (err error) {
		stored[string(key)], err = u.lockedBy(value)
		return err
	})
	if err != nil {
		return err
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	if replacements != u.replacements {
		return ErrUnsettled
	}
	for key, names := range stored {
		if _, changedSince := u.intents[key]; !changedSince {
			u.intents[key] = names
			u.begin(names...)
		}
	}
	u.loaded.Store(true)
	return nil
}

// begin counts one more unfinished write of each name. The caller holds mu.
func (u *Unfinished) begin(names ...name) {
	if len(names) == 0 {
		return
	}
	if u.recent == nil {
		u.recent = new([recentNames]name)
	}
	number := u.written.Load()
	for _, n := range names {
		u.open[n]++
		u.recent[number%recentNames] = n
		number++
	}
	u.mostOpen = max(u.mostOpen, len(u.open))
	u.anyOpen.Store(true)
	u.written.Store(number)
}

// end is the counterpart of begin.
func (u *Unfinished) end(names ...name) {
	for _, n := range names {
		if count := u.open[n]; count > 1 {
			u.open[n] = count - 1
		} else {
			delete(u.open, n)
		}
	}
	if len(u.open) == 0 {
		u.anyOpen.Store(false)
	}
}

// stamp is the proof that a key was settled at some moment.
type stamp struct {
	name name
	// written is [Unfinished.written] at that moment.
	written uint64
}

// stamp returns false if the key is not settled now.
func (u *Unfinished) stamp(n name) (stamp, bool) {
	s := stamp{name: n, written: u.written.Load()}
	if !u.loaded.Load() {
		return s, false
	}
	if !u.anyOpen.Load() {
		return s, true
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return s, u.open[n] == 0
}

// unchanged reports whether the key has stayed settled since its stamp. If so, it moves the stamp to
// the present, so that a long read does not fall behind the recent names.
func (u *Unfinished) unchanged(s *stamp) bool {
	if u.written.Load() == s.written {
		return true
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	written := u.written.Load()
	if written-s.written > recentNames {
		return false
	}
	for number := s.written; number < written; number++ {
		if u.recent[number%recentNames] == s.name {
			return false
		}
	}
	s.written = written
	return true
}
