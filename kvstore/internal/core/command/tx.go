package command

import (
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Item is the state of a key.
type Item struct {
	Found bool
	Data  []byte
	// Unread is the size of a value that was not read. Data is then nil.
	Unread int
	// Expires is a time on the cluster's clock, or 0.
	Expires uint64
	// Version is the position of the write. It is zero in the transaction that wrote the value.
	Version partition.Position
}

// ItemOf returns the state of a key after the operation o from the log entry at
// this position.
func ItemOf(o effect.Effect, at partition.Position) Item {
	if o.Kind == effect.Delete {
		return Item{}
	}
	return Item{Found: true, Data: o.Value, Expires: o.Expires, Version: o.VersionIn(at)}
}

// Expired reports whether the item has a value that counts as absent at this time.
func (i Item) Expired(clock uint64) bool { return i.Found && i.Expires != 0 && i.Expires <= clock }

// Version returns the position of a write in the form that clients see, or "" for zero.
func Version(at partition.Position) string {
	if at == (partition.Position{}) {
		return ""
	}
	var b [41]byte
	return string(strconv.AppendUint(append(strconv.AppendUint(b[:0], at.Epoch, 10), '.'), at.LSN, 10))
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
type Tx struct {
	source  Source
	methods Methods
	remote  map[string]*Remote
	now     Time
	latest  bool
	// keepsExpired is [Plan.KeepsExpired].
	keepsExpired bool
	// space is that of the selected database.
	space byte

	// first and others are the keys that were used. Most requests need no map.
	first  entry
	others map[string]*entry
	buffer [64]byte

	// effects are all effects, and expired those that delete expired values.
	effects, expired []effect.Effect
	changes          bool
	// loaded and written are sizes in bytes.
	loaded, written int
	// unversioned are the results that need the position of the log entry.
	unversioned []*api.Result
	validUntil  uint64
	// failure is an error of the source, and refusal a limit that was passed.
	failure error
	refusal *api.Error
	// request is what is evaluated. replyItems bounds the items of its replies, once a script has run.
	request    *Plan
	replyItems int
}

// entry is a key in a transaction.
type entry struct {
	Item
	key   []byte // encoded for the log
	known bool
	// set is one more than the index in Tx.effects of the effect that gave the key its value, or 0.
	set int
}

func (tx *Tx) entry(space byte, key []byte) *entry {
	if tx.first.key == nil {
		tx.first.key = append(append(tx.buffer[:0], space), key...)
	}
	if tx.first.key[0] == space && string(tx.first.key[1:]) == string(key) {
		return &tx.first
	}
	encoded := append(append(make([]byte, 0, 1+len(key)), space), key...)
	e := tx.others[string(encoded)]
	if e == nil {
		if tx.others == nil {
			tx.others = map[string]*entry{}
		}
		e = &entry{key: encoded}
		tx.others[string(encoded)] = e
	}
	return e
}

// read returns the state of a key, and asks the source if necessary.
func (tx *Tx) read(e *entry, value bool) Item {
	if e.known && (!value || e.Unread == 0) {
		return e.Item
	}
	if tx.failure != nil || tx.refusal != nil {
		return Item{}
	}
	e.Item, tx.failure = tx.load(e, value)
	e.known = true
	switch {
	case tx.keepsExpired:
	case e.Expired(tx.now.Clock):
		e.Item = Item{}
		deletion := effect.Effect{Kind: effect.Delete, Key: e.key}
		tx.effects, tx.expired = append(tx.effects, deletion), append(tx.expired, deletion)
		tx.written += cost(deletion)
	case e.Expires != 0:
		tx.validUntil = min(tx.validUntil, e.Expires)
	}
	if value {
		if tx.loaded += len(e.Data); tx.loaded > maxLoaded {
			tx.refusal = errLoaded()
		}
	}
	return e.Item
}

// Get returns the state of a key.
func (tx *Tx) Get(key []byte) Item { return tx.read(tx.entry(tx.space, key), true) }

// Head is like Get, but need not read the value.
func (tx *Tx) Head(key []byte) Item { return tx.read(tx.entry(tx.space, key), false) }

// Put gives a key a value, and reads nothing. The caller does not change the value afterwards.
func (tx *Tx) Put(key, value []byte, expires uint64) {
	if len(value) > api.MaxValueBytes {
		tx.refusal = errValue(len(value))
		return
	}
	e := tx.entry(tx.space, key)
	tx.write(e, effect.Effect{Kind: effect.Set, Key: e.key, Value: value, Expires: expires})
	e.set = len(tx.effects)
}

// Edit is like Put, for a value that derives from the present one. It replaces the last Put of the
// key, so that many small edits of a large value are logged once.
func (tx *Tx) Edit(key, value []byte, expires uint64) {
	e := tx.entry(tx.space, key)
	if e.set == 0 {
		tx.Put(key, value, expires)
		return
	}
	o := &tx.effects[e.set-1]
	tx.written += len(value) - len(o.Value)
	o.Value, o.Expires = value, expires
	e.Data, e.Expires = value, expires
}

// Delete removes a key, and reads nothing.
func (tx *Tx) Delete(key []byte) {
	e := tx.entry(tx.space, key)
	tx.write(e, effect.Effect{Kind: effect.Delete, Key: e.key})
	e.set = 0
}

func (tx *Tx) write(e *entry, o effect.Effect) {
	e.Item, e.known = ItemOf(o, partition.Position{}), true
	tx.effects, tx.changes = append(tx.effects, o), true
	tx.written += cost(o)
}

// cost counts more for an effect than the storage does.
func cost(o effect.Effect) int { return 2*len(o.Key) + len(o.Value) + 96 }

func errLoaded() *api.Error {
	return api.Errorf(api.CodeTooLarge, "commands: the current values of the keys have more than %d bytes in total: use smaller batches", maxLoaded)
}

func errValue(size int) *api.Error {
	return api.Errorf(api.CodeTooLarge, "value: %d bytes, at most %d are allowed", size, api.MaxValueBytes)
}
