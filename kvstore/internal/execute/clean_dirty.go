package execute

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// keyHash is the hash of a client's key. It stands for that key in all databases, and for the pages of its
// collection. A collision is harmless: reads of one key go to the primary while the other is dirty.
type keyHash uint64

const (
	// recentWrites is how many of the last written keys a replica records. If more are written in its
	// partition during a read, the read cannot tell whether its key is among them, and goes to the
	// primary.
	recentWrites = 256
	// keptKeys is the number of dirty keys above which their memory is freed once all are clean.
	keptKeys = 4096
)

// DirtyKeys is the set of keys that one replica cannot read without the primary. These are the keys that
// an uncommitted entry of its log writes, and those that a transaction's intent locks. It is safe for
// concurrent use.
//
// Invariant: counts says how often each hash occurs in writes, intentChanges and intents.
type DirtyKeys struct {
	hash func(key []byte) uint64

	// written is how often a key has been marked dirty. It rises after counts has the key.
	written atomic.Uint64
	// anyDirty is set while counts is not empty. Otherwise a reader need not take mu.
	anyDirty atomic.Bool
	// loaded is set once [DirtyKeys.load] has added the intents that are in the storage.
	loaded atomic.Bool
	// interruptions counts the logged intents and the calls of Replaced. Either ends a [CleanScan].
	interruptions atomic.Uint64

	mu     sync.Mutex
	counts map[keyHash]int32
	// recent is a ring buffer of the last keys that were marked dirty, indexed by written.
	recent *[recentWrites]keyHash
	// writes and intentChanges are those of the uncommitted entries, in the order of the log.
	writes        []write
	intentChanges []intentChange
	// intents maps the stored key of each committed intent to the keys that it locks. A deleted intent
	// stays with an empty list, so that a slow load cannot bring it back. A primary reuses a few such
	// stored keys, so the map stays small.
	intents map[string]lockedKeys
	// replacements counts the calls of Replaced.
	replacements uint64
	// peak is the largest size that counts has had.
	peak int

	// loading lets only one reader load the intents.
	loading sync.Mutex
}

// write says that the entry at an LSN writes a key.
type write struct {
	lsn  uint64
	hash keyHash
	key  []byte
}

// lockedKeys has the clients' keys that an intent locks, and their hashes.
type lockedKeys struct {
	keys   [][]byte
	hashes []keyHash
}

// intentChange says that the entry at an LSN stores an intent, or deletes it if there are no hashes.
type intentChange struct {
	lsn uint64
	key string
	lockedKeys
}

// NewDirtyKeys returns the empty set for a new replica. Clients must not be able to predict hash.
func NewDirtyKeys(hash func(key []byte) uint64) *DirtyKeys {
	return &DirtyKeys{hash: hash, counts: map[keyHash]int32{}, intents: map[string]lockedKeys{}}
}

// Logged marks the keys of an entry that has entered the log as dirty. The entry replaces all entries from
// its LSN on. The replica must call Logged before it acknowledges the entry.
func (d *DirtyKeys) Logged(lsn uint64, effects []effect.Effect) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dropFrom(lsn)
	for i := range effects {
		e := &effects[i]
		if e.Key[0] == txn.IntentSpace {
			if err := d.logIntent(lsn, e); err != nil {
				return err
			}
		} else if key := command.NameOf(e.Key); key != nil {
			d.logWrite(write{lsn: lsn, hash: keyHash(d.hash(key)), key: key})
		}
	}
	return nil
}

func (d *DirtyKeys) logWrite(w write) {
	if n := len(d.writes); n > 0 && d.writes[n-1].lsn == w.lsn && bytes.Equal(d.writes[n-1].key, w.key) { // a further page of the same collection
		return
	}
	d.writes = append(d.writes, w)
	d.add(w.hash)
}

func (d *DirtyKeys) logIntent(lsn uint64, e *effect.Effect) error {
	change := intentChange{lsn: lsn, key: string(e.Key)}
	if e.Kind == effect.Set {
		var err error
		if change.lockedKeys, err = d.lockedBy(e.Value); err != nil {
			return err
		}
		d.interruptions.Add(1)
	}
	d.intentChanges = append(d.intentChanges, change)
	d.add(change.hashes...)
	return nil
}

// lockedBy returns the keys that a stored intent locks.
func (d *DirtyKeys) lockedBy(stored []byte) (lockedKeys, error) {
	intent, err := txn.DecodeIntent(stored)
	hashes := make([]keyHash, len(intent.Keys))
	for i, key := range intent.Keys {
		hashes[i] = keyHash(d.hash(key))
	}
	return lockedKeys{keys: intent.Keys, hashes: hashes}, err
}

// dropFrom forgets the uncommitted entries from an LSN on, which a new primary has replaced.
func (d *DirtyKeys) dropFrom(lsn uint64) {
	for n := len(d.writes); n > 0 && d.writes[n-1].lsn >= lsn; n-- {
		d.remove(d.writes[n-1].hash)
		d.writes = slices.Delete(d.writes, n-1, n)
	}
	for n := len(d.intentChanges); n > 0 && d.intentChanges[n-1].lsn >= lsn; n-- {
		d.remove(d.intentChanges[n-1].hashes...)
		d.intentChanges = slices.Delete(d.intentChanges, n-1, n)
	}
}

// Committed records that the entries through lsn are committed. Reads must already find their writes.
func (d *DirtyKeys) Committed(lsn uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.commitThrough(lsn)
}

func (d *DirtyKeys) commitThrough(lsn uint64) {
	n := 0
	for ; n < len(d.writes) && d.writes[n].lsn <= lsn; n++ {
		d.remove(d.writes[n].hash)
	}
	d.writes = slices.Delete(d.writes, 0, n)

	n = 0
	for ; n < len(d.intentChanges) && d.intentChanges[n].lsn <= lsn; n++ {
		change := &d.intentChanges[n]
		d.remove(d.intents[change.key].hashes...)
		d.intents[change.key] = change.lockedKeys
	}
	d.intentChanges = slices.Delete(d.intentChanges, 0, n)

	if len(d.counts) == 0 && d.peak > keptKeys {
		d.counts = map[keyHash]int32{}
		d.writes = nil
		d.peak = 0
	}
}

// Replaced records that a snapshot from another node has replaced the committed keys, and with them the
// intents. The snapshot includes the entries through lsn. The reads in flight then go to the primary.
func (d *DirtyKeys) Replaced(lsn uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.loaded.Store(false)
	d.replacements++
	d.interruptions.Add(1)
	d.written.Add(recentWrites + 1)
	// These entries must not wait for the next commit. An old deletion of an intent would then hide a
	// newer intent that the snapshot has under the same key.
	d.commitThrough(lsn)
	for _, locked := range d.intents {
		d.remove(locked.hashes...)
	}
	clear(d.intents)
}

// load adds the intents that were committed before the replica was opened, or came with a snapshot. each
// passes them to its argument, and may block.
func (d *DirtyKeys) load(each func(func(key, value []byte) error) error) error {
	d.loading.Lock()
	defer d.loading.Unlock()
	if d.loaded.Load() {
		return nil
	}
	d.mu.Lock()
	replacements := d.replacements
	d.mu.Unlock()

	stored := map[string]lockedKeys{}
	err := each(func(key, value []byte) (err error) {
		stored[string(key)], err = d.lockedBy(value)
		return err
	})
	if err != nil {
		return err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	if replacements != d.replacements {
		return ErrAskPrimary
	}
	for key, locked := range stored {
		if _, changedSince := d.intents[key]; !changedSince {
			d.intents[key] = locked
			d.add(locked.hashes...)
		}
	}
	d.loaded.Store(true)
	return nil
}

// add counts one more write or intent for each key. The caller holds mu.
func (d *DirtyKeys) add(hashes ...keyHash) {
	if len(hashes) == 0 {
		return
	}
	if d.recent == nil {
		d.recent = new([recentWrites]keyHash)
	}
	number := d.written.Load()
	for _, hash := range hashes {
		d.counts[hash]++
		d.recent[number%recentWrites] = hash
		number++
	}
	d.peak = max(d.peak, len(d.counts))
	d.anyDirty.Store(true)
	d.written.Store(number)
}

// remove undoes one add for each key. A key is clean when its count reaches zero.
func (d *DirtyKeys) remove(hashes ...keyHash) {
	for _, hash := range hashes {
		if count := d.counts[hash]; count > 1 {
			d.counts[hash] = count - 1
		} else {
			delete(d.counts, hash)
		}
	}
	if len(d.counts) == 0 {
		d.anyDirty.Store(false)
	}
}

// stamp is the proof that a key was clean at some moment.
type stamp struct {
	hash keyHash
	// written is [DirtyKeys.written] at that moment.
	written uint64
}

// stamp returns the proof that a key is clean now, or false if it may be dirty.
func (d *DirtyKeys) stamp(hash keyHash) (stamp, bool) {
	s := stamp{hash: hash, written: d.written.Load()}
	if !d.loaded.Load() {
		return s, false
	}
	if !d.anyDirty.Load() {
		return s, true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return s, d.counts[hash] == 0
}

// unchanged reports whether the key has stayed clean since its stamp. If so, it moves the stamp to
// the present, so that a long read does not fall behind the ring buffer of recent writes.
func (d *DirtyKeys) unchanged(s *stamp) bool {
	if d.written.Load() == s.written {
		return true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	written := d.written.Load()
	if written-s.written > recentWrites {
		return false
	}
	for number := s.written; number < written; number++ {
		if d.recent[number%recentWrites] == s.hash {
			return false
		}
	}
	s.written = written
	return true
}
