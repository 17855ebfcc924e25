package command

import (
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// The internal commands with which a restore or an import handles collections. Each takes a key, and
// one more argument. load.go and load_digest.go implement them.
const (
	// Load writes a collection, or a part of a large one: see [writePart].
	Load = "collection.load"
	// Digest returns a checksum of a collection's elements, to compare it with its source: see
	// [digestOf].
	Digest = "collection.digest"
)

func loadPart(tx *Tx, a args) (reply, error) {
	return message.OK, writePart(tx.loadKey(a[1]), a[2])
}

func digest(tx *Tx, a args) (reply, error) {
	answer, err := digestOf(tx.loadKey(a[1]), a[2])
	return message.Value(answer), err
}

// loadKey gives these commands access to one key of a [Tx], and to the pages of its collection. It
// implements [LoadKey].
type loadKey struct {
	pagesOf
	entry *entry
}

func (tx *Tx) loadKey(key []byte) loadKey {
	tx.latest = true // the key and its pages must show the same state: see Tx.Open
	e := tx.entry(tx.space, key)
	return loadKey{pagesOf: pagesOf{tx: tx, head: e.key}, entry: e}
}

func (k loadKey) Limit(c *collection.Collection) { c.LimitTo(k.tx.budget()) }

func (k loadKey) Clock() uint64 { return k.tx.now.Clock }

func (k loadKey) NewGeneration() uint64 { return k.tx.newGeneration() }

func (k loadKey) Describe() (result api.Result, data []byte) {
	item := k.tx.read(k.entry, false)
	result = api.Result{Found: item.Found, Version: Version(item.Version)}
	if item.Expires != 0 {
		result.TTL = int64(item.Expires - k.Clock())
	}
	if item.Type.IsCollection() {
		result.Type = item.Type.String()
		data = k.tx.read(k.entry, true).Data
		if k.tx.ignoreLostValue() {
			k.entry.Item = item
		}
	}
	return result, data
}

// Page returns a lost page as a missing one, so that an import replaces its collection.
func (k loadKey) Page(id collection.PageID, hint *collection.Hint) ([]byte, error) {
	failedBefore := k.tx.failure != nil
	data, err := k.pagesOf.Page(id, hint)
	if !failedBefore && k.tx.ignoreLostValue() {
		return nil, nil
	}
	return data, err
}

func (k loadKey) Marker(generation uint64) ([]byte, error) {
	// Only its own partition can read a marker. A large request is a transaction, but with a single
	// command it runs there.
	inTransaction := k.tx.remotes() != nil && !k.tx.request.Large
	if len(k.tx.request.Commands) > 1 || inTransaction {
		return nil, reject("parts: one with a step must be the only one")
	}
	return k.tx.readPage(k.head, pagekey.Marker(k.head, generation), collection.PageID{}, nil)
}

func (k loadKey) SetMarker(generation uint64, value []byte) {
	k.set(pagekey.Marker(k.head, generation), value)
}

func (k loadKey) SetPage(page collection.Page) { k.set(pagekey.Page(k.head, page.ID), page.Data) }

func (k loadKey) set(key, value []byte) {
	write := effect.Effect{Kind: effect.Set, Key: key, Value: value}
	if value == nil {
		write.Kind = effect.Delete
	}
	k.tx.writePage(write)
	k.tx.changes = true
}

func (k loadKey) SetHead(kind valuetype.Type, head []byte, ttl int64) {
	k.tx.put(k.entry, kind, head, k.tx.expiryAfter(ttl))
}
