package command

import (
	"bytes"
	"math"
	"math/rand/v2"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// Tx is the view that the commands of one request have of their keys, during one evaluation. It shows
// their own writes, and collects them as effects for the log. For example, "INCR n" calls Get and then
// Put, which records the effect "n is 6". An expired value counts as absent, and its deletion becomes
// an effect, so that a later primary with a slower clock does not see the value again.
//
// Its methods return no errors of the source. After such a failure keys appear absent, and
// [Tx.Evaluate] reports the failure in place of the reply. The zero value is ready to use, and can be
// used again when its last effects are no longer needed.
//
// Invariants:
//   - A Tx changes nothing but itself. Applying its effects in order gives the state that it shows.
//   - It asks the source for a key once, and a second time only for a value that it had left unread.
//   - Each effect in expired is in effects too. A rejected request has only those.
//   - written is the sum of [cost] or [pageCost] over the effects.
type Tx struct {
	inherited
	// source has the keys as they were before this Tx.
	source Source
	// outer is the Tx in which this one is nested, or nil: see [Tx.nested].
	outer *Tx

	// latest makes the next read see the writes that are not committed yet: see [Want.Latest].
	latest bool
	// keepsExpired makes reads return expired values instead of deleting them: see
	// [Fetch.KeepsExpired].
	keepsExpired bool
	// random generates the random numbers. It is nil until a command needs one, except in a script.
	random *rand.PCG

	keys   usedKeys
	pages  usedPages
	memory usedMemory
	// scripts is nil until a command runs a script.
	scripts *scriptRuns

	// effects are all writes so far, in order. expired are those of them that delete expired values.
	effects []effect.Effect
	expired []effect.Effect
	// changes is set if a command has written a key. Deleting an expired value does not count.
	changes bool
	// loaded is the size of the values that were read, and written that of the effects, in bytes.
	loaded, written int
	// unversioned are the results that must report the version of a value that this Tx has written. A
	// version is the position of the log entry, so it is only known after the append: see
	// [Outcome.Written].
	unversioned []*api.Result
	// validUntil is the earliest expiry among the values that were read.
	validUntil uint64
	// failure ends the evaluation without an outcome, for example after an error of the source.
	// rejection is set when the request has exceeded a size limit, and becomes its response.
	failure   error
	rejection *api.Error
}

// inherited is the part of a [Tx] that a nested one takes over: see [Tx.nested]. It is copied as a
// whole, so a field that is added here reaches scripts and the members of groups too.
type inherited struct {
	host *Host
	now  Time
	// limits are those of the request. The store's own work has the small ones.
	limits *limits.Request
	// request is the one whose commands run. It is nil for the store's own work.
	request *Request
	// space is the first byte of the stored keys in the selected database: see [SpaceOf].
	space byte
	// dayOffset converts between the cluster's clock and Unix time for the current command. Outside a
	// transaction it is always [Time.DayOffset].
	dayOffset int64
	// transaction is nil unless the commands are part of a transaction across partitions.
	transaction *transaction
}

// nested returns a Tx within tx, for a script or for one member of a [Group]. source must read the
// keys from tx, so that the nested Tx sees what tx has written. Its own effects reach tx only if the
// caller passes them on. So a script that fails, or a member that is rejected, can be dropped without
// undoing anything.
func (tx *Tx) nested(source Source) Tx {
	return Tx{inherited: tx.inherited, source: source, outer: tx, validUntil: math.MaxUint64}
}

// usedKeys has an [entry] for each key that a [Tx] has read or written.
type usedKeys struct {
	// first is the entry of the first key, and buffer the memory for its name. Most requests have one
	// short key, and so need no allocation.
	first  entry
	buffer [64]byte
	// others has the entries of all further keys, by stored key. The map is made on first use, with
	// room for expected keys. The list of effects begins with that capacity too.
	others   map[string]*entry
	expected int
}

// entry is what a [Tx] knows of one key: its state, including the writes of that Tx. It has nothing to
// do with an entry of the log.
type entry struct {
	Item
	key []byte // the stored key: see [StoredKey]
	// known is set once the key was read or written. Item is valid only then.
	known bool
	// set is one more than the index in Tx.effects of the effect that has given the key its value. It
	// is 0 if no command of this Tx has done so. [Tx.edit] uses it to change that effect in place.
	set int
	// private is set while the value may be changed in place: see inplace.go.
	private bool
}

// entry returns the [entry] of a key in the database with this key space, and adds one if the key is
// new to tx. It does not read the key.
func (tx *Tx) entry(space byte, key []byte) *entry {
	used := &tx.keys
	if used.first.key == nil {
		used.first.key = appendKey(used.buffer[:0], space, key)
	}
	if used.first.key[0] == space && string(used.first.key[1:]) == string(key) {
		return &used.first
	}
	var buffer [64]byte
	encoded := appendKey(buffer[:0], space, key)
	if e := used.others[string(encoded)]; e != nil {
		return e
	}
	if used.others == nil {
		used.others = make(map[string]*entry, used.expected)
	}
	e := &entry{key: bytes.Clone(encoded)}
	used.others[string(encoded)] = e
	return e
}

// storedEntry is like [Tx.entry] for a stored key, whose first byte is its space.
func (tx *Tx) storedEntry(stored []byte) *entry { return tx.entry(stored[0], stored[1:]) }

func appendKey(dst []byte, space byte, key []byte) []byte {
	dst = append(dst, space)
	return append(dst, key...)
}

// read returns the state of a key, and asks the source if tx does not know it yet. Without withValue,
// the result may have only the metadata. An expired value is deleted, and appears absent.
func (tx *Tx) read(e *entry, withValue bool) Item {
	e.private = false
	if e.known && (!withValue || e.Unread == 0) {
		return e.Item
	}
	if tx.failure != nil || tx.rejection != nil {
		return Item{}
	}
	e.Item, tx.failure = tx.load(e, withValue)
	e.known = true
	if e.Type.IsCollection() {
		tx.noteGeneration(e, collection.Generation(e.Data))
	}
	if !tx.keepsExpired {
		tx.checkExpiry(e)
	}
	if withValue {
		tx.loaded += len(e.Data)
		if tx.loaded > tx.limits.Loaded {
			tx.rejection = tx.errLoaded()
		}
	}
	return e.Item
}

// load returns the state that a key had before this Tx.
func (tx *Tx) load(e *entry, withValue bool) (Item, error) {
	if tx.transaction != nil {
		return tx.loadInTransaction(e, withValue)
	}
	return tx.loadLocal(e, withValue)
}

// loadLocal reads a key from the source. For a collection, it reads the value even without withValue,
// if that is cheap ([isSmallHead]). The value says which pages belong to the collection. If the
// command then deletes the key, as DEL does, [Tx.markAbandoned] can have these pages deleted soon.
func (tx *Tx) loadLocal(e *entry, withValue bool) (Item, error) {
	want := Want{Value: withValue, Latest: tx.latest, MaxValue: tx.maxReadValue()}
	item, err := tx.sourceItem(e.key, want)
	if withValue && item.Unread > maxSmallResponse {
		tx.rejection = errLongValue
		return Item{}, err
	}
	if err == nil && item.Unread > 0 && isSmallHead(item) && tx.outer == nil {
		head, err := tx.source.Item(e.key, Want{Value: true, Latest: tx.latest})
		if withValue || !api.IsValueLost(err) {
			return head, err
		}
	}
	return item, err
}

// checkExpiry deletes a value that has expired. For one that expires later, it lowers
// [Outcome.ValidUntil] to that time.
func (tx *Tx) checkExpiry(e *entry) {
	switch {
	case e.Expired(tx.now.Clock):
		e.Item = Item{}
		deletion := effect.Effect{Kind: effect.Delete, Key: e.key, Expired: true}
		tx.effects = append(tx.effects, deletion)
		tx.expired = append(tx.expired, deletion)
		tx.written += cost(deletion)
	case e.Expires != 0:
		tx.validUntil = min(tx.validUntil, e.Expires)
	}
}

// Get returns the state of a key of any type in the selected database, with its value.
func (tx *Tx) Get(key []byte) Item { return tx.read(tx.entry(tx.space, key), true) }

// Metadata is like [Tx.Get], but may leave out the value, which saves reading it from the disk or from
// another node. It suits a command such as EXISTS or TYPE.
func (tx *Tx) Metadata(key []byte) Item { return tx.read(tx.entry(tx.space, key), false) }

// GetString is like [Tx.Get], but returns the WRONGTYPE error if the key has a collection.
func (tx *Tx) GetString(key []byte) (Item, error) {
	item := tx.Get(key)
	return item, item.Need(key, valuetype.String)
}

// Put gives a key a string value, without reading the old one. expires is a time on the cluster's
// clock, or 0 for never. The caller must not change the value afterwards.
func (tx *Tx) Put(key, value []byte, expires uint64) {
	tx.put(tx.entry(tx.space, key), valuetype.String, value, expires)
}

func (tx *Tx) put(e *entry, kind valuetype.Type, value []byte, expires uint64) {
	if len(value) > tx.limits.Value {
		tx.rejection = ErrValue(len(value), tx.limits.Value)
		return
	}
	tx.write(e, effect.Effect{Kind: effect.Set, Type: kind, Key: e.key, Value: value, Expires: expires})
	e.set = len(tx.effects)
}

// Edit is like [Tx.Put] for a key that the command has read, and keeps its type. If the request has
// already written the key, Edit changes that write instead of adding another. So a hundred SETBITs of
// one large value in a MULTI log the value once.
func (tx *Tx) Edit(key, value []byte, expires uint64) {
	tx.edit(tx.entry(tx.space, key), value, expires)
}

func (tx *Tx) edit(e *entry, value []byte, expires uint64) {
	if e.set == 0 || len(value) > tx.limits.Value {
		tx.put(e, e.Type, value, expires)
		return
	}
	put := &tx.effects[e.set-1]
	tx.written += len(value) - len(put.Value)
	put.Value = value
	put.Expires = expires
	e.Data = value
	e.Expires = expires
	e.private = false
}

// Delete removes a key, and reads nothing.
func (tx *Tx) Delete(key []byte) { tx.delete(tx.entry(tx.space, key)) }

func (tx *Tx) delete(e *entry) {
	tx.write(e, effect.Effect{Kind: effect.Delete, Key: e.key})
	e.set = 0
}

// write records an effect, and shows it in the entry of its key.
func (tx *Tx) write(e *entry, change effect.Effect) {
	e.Item = ItemOf(change, partition.Position{})
	e.known = true
	e.private = false
	if tx.effects == nil && tx.keys.expected > 1 {
		tx.effects = make([]effect.Effect, 0, tx.keys.expected+1) // one more for the idempotency record
	}
	tx.effects = effect.Add(tx.effects, change)
	tx.changes = true
	tx.written += cost(change)
}

// cost returns how many bytes a write counts against [limits.Request.Written]. It
// deliberately exceeds what the storage engine counts, so that an entry within the limit can always be
// stored.
func cost(e effect.Effect) int { return 2*len(e.Key) + len(e.Value) + 96 }

// pageCost is like [cost] for the write of a collection's page or marker. It has a smaller safety
// margin, because one command may write thousands of pages.
func pageCost(e effect.Effect) int { return max(96, len(e.Key)+len(e.Value)+64) }

// Limits returns the limits of the request.
func (tx *Tx) Limits() *limits.Request { return tx.limits }

// Items returns n zero replies, for a list that the command returns.
func (tx *Tx) Items(n int) []reply { return tx.host.Scratch.Items(n) }

// fail ends the evaluation with an error. It also fails each Tx in which this one is nested, so that
// the error of a script or of a group's member ends the whole evaluation.
func (tx *Tx) fail(err error) {
	for level := tx; level != nil; level = level.outer {
		level.failure = err
	}
}
