package command

import (
	"bytes"
	"math"
	"math/rand/v2"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Item is the state of a key.
type Item struct {
	Found bool
	Type  valuetype.Type
	// Data are a string, or the head of a collection.
	Data []byte
	// Unread is the size of a value that was not read. Data is then nil.
	Unread int
	// Expires is a time on the cluster's clock, or 0.
	Expires uint64
	// Version is the position of the write. It is zero in the transaction that wrote the value.
	Version partition.Position
}

// ItemOf returns the state of a key after an effect of the log entry at a position.
func ItemOf(e effect.Effect, at partition.Position) Item {
	if e.Kind == effect.Delete {
		return Item{}
	}
	return Item{Found: true, Type: e.Type, Data: e.Value, Expires: e.Expires, Version: e.VersionIn(at)}
}

// Expired reports whether the item has a value that counts as absent at this time.
func (i Item) Expired(clock uint64) bool { return i.Found && i.Expires != 0 && i.Expires <= clock }

// Version returns the position of a write in the form that clients see, or "" for zero.
func Version(at partition.Position) string {
	if at == (partition.Position{}) {
		return ""
	}
	var buffer [20 + 1 + 20]byte
	b := strconv.AppendUint(buffer[:0], at.Epoch, 10)
	b = append(b, '.')
	b = strconv.AppendUint(b, at.LSN, 10)
	return string(b)
}

// Want says what a transaction needs of a key.
type Want struct {
	// Value is false if the size of the value is enough.
	Value bool
	// Latest is false if the request only reads this key. It may then take effect before writes
	// that are not committed yet.
	Latest bool
}

// Source has the keys of a partition. They are encoded for the log, and valid during the call.
type Source interface {
	// Item returns the state of a key. An error ends the evaluation.
	Item(key []byte, want Want) (Item, error)
	// Absence returns a word for an absent key. It stays the same at most until the key is set.
	Absence(key []byte) string
}

// Time is the moment of a transaction, in milliseconds.
type Time struct {
	// Clock is the cluster's clock. Adding DayOffset gives the time since 1970.
	Clock     uint64
	DayOffset int64
	// Seed differs for each evaluation in the cluster, and decides its random numbers.
	Seed uint64
}

// maxLoaded limits the values that one request reads.
const maxLoaded = 4 * api.MaxAnswerBytes

// Tx is the view that the commands of one request have of their keys. It shows their own writes,
// and collects them as effects. An expired value counts as absent, and its deletion becomes an
// effect, so that a later primary with a slower clock does not see the value again.
//
// Its methods return no errors. After a failure keys appear absent, and [Tx.Evaluate] reports the
// failure in place of the reply. The zero value is ready to use, and can be used again when its
// last effects are no longer needed.
//
// Invariants:
//   - A Tx changes nothing but itself. Applying its effects in order gives the state that it shows.
//   - It asks the source for a key once, and a second time only for a value that it had left unread.
//   - Each effect in expired is in effects too. A refused request has only those.
//   - written is the sum of [cost] or [pageCost] over the effects.
type Tx struct {
	inherited
	// source has the keys as they were before this transaction.
	source Source
	// outer is the transaction in which this one is nested, or nil: see [Tx.nested].
	outer *Tx
	// remote has the keys that were fetched from other partitions, by name. Only the outermost
	// transaction of a [Group] has it.
	remote map[string]*Remote
	// group is set in the transaction of one member of a group.
	group *groupRun

	// latest is [Want.Latest] for the next read.
	latest bool
	// keepsExpired is [Fetch.KeepsExpired].
	keepsExpired bool
	// dayOffset converts the dates of the current command: see [Tx.dayOffsetOf].
	dayOffset int64
	// random is nil until it is needed.
	random *rand.PCG

	keys    usedKeys
	pages   usedPages
	scripts scriptRuns

	// effects are all effects, and expired those that delete expired values.
	effects []effect.Effect
	expired []effect.Effect
	// changes is set if a command has written.
	changes bool
	// loaded is the size of the values that were read, and written that of the effects, in bytes.
	loaded, written int
	// unversioned are the results that report the version of a write of this transaction. A version is
	// the position of the log entry, so it is only known after the append: see [Outcome.Written].
	unversioned []*api.Result
	// validUntil is the earliest expiry among the values that were read.
	validUntil uint64
	// failure is an error of the source, and refusal a limit that was passed.
	failure error
	refusal *api.Error
}

// inherited is the part of a [Tx] that a nested transaction takes over. It is copied as a whole, so a
// field that is added here reaches scripts and the members of groups too.
type inherited struct {
	host *Host
	now  Time
	// request is the one whose commands run. It is nil for the store's own work.
	request *Request
	// space is the key space of the selected database.
	space byte
	// firstRun is [Group.firstRun], or 0 outside a group.
	firstRun uint64
}

// nested returns a transaction within tx, which reads the keys of tx through a source. Its effects
// reach tx only if the caller passes them on. So a script that fails, or a member of a group that is
// refused, can be dropped without undoing anything.
func (tx *Tx) nested(source Source) Tx {
	return Tx{inherited: tx.inherited, source: source, outer: tx, validUntil: math.MaxUint64}
}

// usedKeys has an entry for each key that a transaction has read or written.
type usedKeys struct {
	// first is the entry of the first key, and buffer the memory for its name. Most requests have one
	// short key, and so need no allocation.
	first  entry
	buffer [64]byte
	// others are by stored key. The map is made with room for the expected number of keys.
	others   map[string]*entry
	expected int
}

// entry is a key in a transaction.
type entry struct {
	Item
	key []byte // encoded for the log
	// known is set once the key was read or written. Item is valid only then.
	known bool
	// set is one more than the index in Tx.effects of the effect that gave the key its value, or 0.
	set int
}

// entry returns the entry of a key in a space, and adds it if necessary. It reads nothing.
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

// storedEntry is like entry, for a key that is encoded for the log.
func (tx *Tx) storedEntry(stored []byte) *entry { return tx.entry(stored[0], stored[1:]) }

func appendKey(dst []byte, space byte, key []byte) []byte {
	dst = append(dst, space)
	return append(dst, key...)
}

// read returns the state of a key, and asks the source if necessary.
func (tx *Tx) read(e *entry, withValue bool) Item {
	if e.known && (!withValue || e.Unread == 0) {
		return e.Item
	}
	if tx.failure != nil || tx.refusal != nil {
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
		if tx.loaded > maxLoaded {
			tx.refusal = errLoaded()
		}
	}
	return e.Item
}

// checkExpiry deletes a value that has expired. Otherwise it notes how long the value stays valid.
func (tx *Tx) checkExpiry(e *entry) {
	switch {
	case e.Expired(tx.now.Clock):
		e.Item = Item{}
		deletion := effect.Effect{Kind: effect.Delete, Key: e.key, Expired: !tx.host.BeforeCollections}
		tx.effects = append(tx.effects, deletion)
		tx.expired = append(tx.expired, deletion)
		tx.written += cost(deletion)
	case e.Expires != 0:
		tx.validUntil = min(tx.validUntil, e.Expires)
	}
}

// Get returns the state of a key of any type.
func (tx *Tx) Get(key []byte) Item { return tx.read(tx.entry(tx.space, key), true) }

// Metadata is like Get, but need not read the value.
func (tx *Tx) Metadata(key []byte) Item { return tx.read(tx.entry(tx.space, key), false) }

// getString is like Get, and returns an error for a collection.
func (tx *Tx) getString(key []byte) (Item, error) {
	item := tx.Get(key)
	return item, item.need(valuetype.String)
}

// need returns an error if the key has a value of another type.
func (i Item) need(kind valuetype.Type) error {
	if !i.Found || i.Type == kind {
		return nil
	}
	return ErrWrongType(i.Type, kind)
}

// ErrWrongType returns the error for a key of another type than a command needs.
func ErrWrongType(has, needs valuetype.Type) error {
	return refuse("key: it holds a %s, and the command needs a %s", has, needs).
		With("reason", api.ReasonWrongType).With("type", has.String())
}

// Put gives a key a string, and reads nothing. The caller does not change the value afterwards.
func (tx *Tx) Put(key, value []byte, expires uint64) {
	tx.put(tx.entry(tx.space, key), valuetype.String, value, expires)
}

func (tx *Tx) put(e *entry, kind valuetype.Type, value []byte, expires uint64) {
	if len(value) > api.MaxValueBytes {
		tx.refusal = errValue(len(value))
		return
	}
	tx.write(e, effect.Effect{Kind: effect.Set, Type: kind, Key: e.key, Value: value, Expires: expires})
	e.set = len(tx.effects)
}

// Edit is like Put, for a value that derives from the present one and keeps its type. It replaces
// the last Put of the key, so that many small edits of a large value are logged once.
func (tx *Tx) Edit(key, value []byte, expires uint64) {
	tx.edit(tx.entry(tx.space, key), value, expires)
}

func (tx *Tx) edit(e *entry, value []byte, expires uint64) {
	if e.set == 0 || len(value) > api.MaxValueBytes {
		tx.put(e, e.Type, value, expires)
		return
	}
	put := &tx.effects[e.set-1]
	tx.written += len(value) - len(put.Value)
	put.Value = value
	put.Expires = expires
	e.Data = value
	e.Expires = expires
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
	tx.effects = append(tx.effects, change)
	tx.changes = true
	tx.written += cost(change)
}

// cost returns the size with which an effect counts against [maxEntry]. It is more than the storage counts.
func cost(e effect.Effect) int { return 2*len(e.Key) + len(e.Value) + 96 }

// pageCost is like cost for a page or a marker. It is tighter, because one command may write thousands.
func pageCost(e effect.Effect) int { return max(96, len(e.Key)+len(e.Value)+64) }

func errLoaded() *api.Error {
	return api.Errorf(api.CodeTooLarge, "commands: the current values of the keys have more than %d bytes in total: use smaller batches", maxLoaded)
}

func errValue(size int) *api.Error {
	return api.Errorf(api.CodeTooLarge, "value: %d bytes, at most %d are allowed", size, api.MaxValueBytes)
}

// fail ends the evaluation, also from within a script or a member.
func (tx *Tx) fail(err error) {
	for level := tx; level != nil; level = level.outer {
		level.failure = err
	}
}
