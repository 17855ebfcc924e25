package replica

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica/cache"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// overlay holds the newest state of the keys whose last write is committed and not
// yet in the storage. Readers look here first and then in the storage. So a write that
// leaves the overlay in between is still found.
//
// For example, SET k v is answered when it is committed in the log and added here. GET k then finds
// v here, while the storage still has the old value. Up to half a minute later, the [applier]
// writes v to the storage and removes it from here. After a crash, the overlay is rebuilt from the
// log.
type overlay struct {
	// wasRead is set if a client has read from the replica since the last table was stored.
	wasRead atomic.Bool

	// sorting lets one reader at a time update the [keyOrder] of the tables. It is taken before mu.
	sorting sync.Mutex

	mu sync.RWMutex
	// tables are sorted by age. The last one may be active: it takes new writes. The
	// others are being stored.
	tables []*table
	active bool
	// prunes changes before writes are removed.
	prunes uint64

	// limits are those of a table.
	limits  storage.Limits
	counter storage.Counter

	// cache holds states of keys under the name owner, for all replicas of the node.
	//
	// Invariant: if the overlay lacks a key, its cached state is the last committed one.
	cache *cache.Cache
	owner cache.Owner
	// caches is set before anything is cached. A replica that was never read skips the cache.
	caches bool
}

// table holds what the entries of a replica have changed since the table before it. A
// key that was written many times is in it once. The storage writes a table in one
// transaction.
type table struct {
	// keys has the last change of each key. In the active table, a later write replaces it.
	keys map[string]*change
	// names has the keys in the order of their first writes. It only grows, so a reader may keep using
	// its present part without the lock.
	names []string
	order keyOrder
	tally tally
	// through is the position of the last entry, and marked is set if that is a mark.
	through partition.Position
	marked  bool
	// size is the space that the table takes in a transaction, memory about how much
	// memory it takes, and logged the size of its log entries.
	size, memory, logged int64
	since                time.Time
}

// batch returns the table as a batch for the storage. It is sorted by key, so that the
// storage writes values in the order in which it reads them later.
func (t *table) batch(partition uint32) storage.Batch {
	writes := make([]storage.Write, 0, len(t.names))
	// Sorting the keys is faster than sorting the much larger writes.
	sorted := slices.Clone(t.names)
	slices.Sort(sorted)
	for _, key := range sorted {
		c := t.keys[key]
		o := effect.Effect{Kind: c.kind, Type: c.valueType, Key: []byte(key), Value: c.value, Expires: c.expires}
		writes = append(writes, storage.Write{Effect: o, Epoch: c.at.Epoch, LSN: c.at.LSN})
	}
	return storage.Batch{Partition: partition, Through: t.through, Writes: writes}
}

// change is the state of a key after its last write.
type change struct {
	kind      effect.Kind
	valueType valuetype.Type
	// isListed is set once a reader may hold the change: see [keyOrder]. It is then never overwritten.
	isListed bool
	value    []byte
	expires  uint64
	at       partition.Position
}

func (c *change) item() command.Item {
	return command.ItemOf(effect.Effect{Kind: c.kind, Type: c.valueType, Value: c.value, Expires: c.expires}, c.at)
}

func (c *change) shape(key []byte) storage.Shape {
	return storage.Shape{Key: key, ValueBytes: len(c.value), Exists: c.kind == effect.Set, Expires: c.expires != 0}
}

const (
	// changeOverhead is about how much memory a change takes beyond key and value.
	changeOverhead = 128
	// copiedValue is the size up to which a value is copied. It would otherwise keep
	// the message in memory in which it arrived. tablesLogged limits what larger
	// values keep.
	copiedValue = 4 << 10
)

// add adds the operations of one committed entry, which has some bytes in the log, or
// none if it is a mark. It returns by how much the memory has grown, and whether it has
// begun a new table.
func (o *overlay) add(at partition.Position, logged int64, effects []effect.Effect) (grown int64, begun bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.active {
		o.tables = append(o.tables, &table{keys: map[string]*change{}, since: time.Now()})
		o.active, begun = true, true
	}
	t := o.tables[len(o.tables)-1]
	before := t.memory
	for i := range effects {
		w := &effects[i]
		c, known := t.keys[string(w.Key)]
		if known {
			t.size -= o.limits.Cost(len(w.Key), len(c.value))
			t.tally.written = o.counter.Add(t.tally.written, -1, c.shape(w.Key))
		}
		if known && !c.isListed {
			t.memory -= int64(len(c.value))
		} else {
			c = t.newChange(string(w.Key), known)
		}
		*c = change{kind: w.Kind, valueType: w.Type, value: w.Value, expires: w.Expires, at: w.VersionIn(at)}
		if len(c.value) <= copiedValue {
			c.value = bytes.Clone(c.value)
		}
		t.size += o.limits.Cost(len(w.Key), len(c.value))
		t.memory += int64(len(c.value))
		t.tally.written = o.counter.Add(t.tally.written, 1, c.shape(w.Key))
	}
	t.through, t.marked = at, logged == 0
	t.logged += logged
	return t.memory - before, begun
}

// newChange returns an empty change for a key, in place of any earlier one.
func (t *table) newChange(key string, known bool) *change {
	c := new(change)
	t.keys[key] = c
	t.memory += int64(len(key)) + changeOverhead
	t.order.add(key, c)
	if !known {
		t.names = append(t.names, key)
	}
	return c
}

// full reports whether the active table has no room for another entry.
func (o *overlay) full(effects []effect.Effect) bool {
	size := int64(0)
	for i := range effects {
		size += o.limits.Cost(len(effects[i].Key), len(effects[i].Value))
	}
	o.mu.RLock()
	defer o.mu.RUnlock()
	if !o.active {
		return false
	}
	t := o.tables[len(o.tables)-1]
	return t.size+size > o.limits.Bytes || len(t.keys)+len(effects) > o.limits.Count
}

// freeze ends the active table and returns it. It returns nil if there is none that was
// begun before the given time.
func (o *overlay) freeze(before time.Time) *table {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.active || o.tables[len(o.tables)-1].since.After(before) {
		return nil
	}
	o.active = false
	return o.tables[len(o.tables)-1]
}

// has reports whether the overlay still contains the table.
func (o *overlay) has(t *table) bool {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return slices.Contains(o.tables, t)
}

// newest returns the newest table, or nil if the overlay is empty.
func (o *overlay) newest() *table {
	o.mu.RLock()
	defer o.mu.RUnlock()
	if len(o.tables) == 0 {
		return nil
	}
	return o.tables[len(o.tables)-1]
}

// last returns the position of the last entry in the overlay.
func (o *overlay) last() partition.Position {
	o.mu.RLock()
	defer o.mu.RUnlock()
	if len(o.tables) == 0 {
		return partition.Position{}
	}
	return o.tables[len(o.tables)-1].through
}

// item returns the state of a key, or false if the overlay does not hold the
// key.
func (o *overlay) item(key []byte) (command.Item, bool) {
	o.mu.RLock()
	defer o.mu.RUnlock()
	for _, t := range slices.Backward(o.tables) {
		if c, ok := t.keys[string(key)]; ok {
			return c.item(), true
		}
	}
	return command.Item{}, false
}

// pruned returns a number that changes whenever the overlay removes writes.
func (o *overlay) pruned() uint64 {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.prunes
}

// stored removes the oldest table, which is now in the storage. The cache gets the states of the
// keys that it has. If warm is set, or the replica is being read, it also gets the others.
// No older state can replace them later, because keep rejects what was read from the storage before.
//
// A key that is also in a newer table stays in the overlay, and the cache may hold an
// older state of it. That is safe for both kinds of readers. One that checks the overlay
// first uses the cache only if the overlay lacked the key. At that time the cached state
// was the newest, or it was cached later. One that checks the overlay afterwards finds
// the key there, or sees that the overlay was pruned.
func (o *overlay) stored(t *table, warm bool) {
	isUsed := o.wasRead.Swap(false) || warm
	o.mu.Lock()
	o.prunes++
	o.caches = o.caches || isUsed
	caches, owner := o.caches, o.owner
	o.mu.Unlock()
	if caches {
		o.cacheTable(owner, t, isUsed)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.tables) > 0 && o.tables[0] == t {
		o.tables = slices.Delete(o.tables, 0, 1)
	}
}

// clear removes everything, because the storage now holds something newer. It returns
// the removed tables.
func (o *overlay) clear() []*table {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.prunes++
	tables := o.tables
	o.tables, o.active = nil, false
	o.owner = o.cache.NewOwner()
	o.caches = false
	return tables
}
