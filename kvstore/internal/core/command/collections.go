package command

import (
	"bytes"
	"cmp"
	"errors"
	"math/rand/v2"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/load"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// This file lets a transaction read and write collections, and implements [datatype.Tx].
//
// The head of a collection is the value of its key, and every change writes it. So latches, intents,
// versions and expiry know nothing of pages.

const (
	// maxPageBytes limits the pages that one request reads, each time that it reads them.
	maxPageBytes = 32 << 20
	// pageOverhead is what a page counts beyond its data.
	pageOverhead = 64
)

var (
	errPageBytes = api.Errorf(api.CodeTooLarge, "commands: the request would read more than %d bytes of collections: "+
		"read them in parts, by ranges or with a scan", maxPageBytes)
	errLargeElement = api.Errorf(api.CodeTooLarge, "element: it has more than %d bytes with its field: store it in parts", collection.MaxElementBytes)
	errLargeChange  = api.Errorf(api.CodeTooLarge, "commands: the command would copy or remove more of a collection than fits into %d bytes: "+
		"do it in parts", maxEntry)
	errDamaged = api.Errorf(api.CodeUnavailable, "a page of the collection is missing or damaged: "+
		"kvctl partition verify names the key, and counts its lost elements")
)

// Open implements [datatype.Tx].
func (tx *Tx) Open(key []byte, kind valuetype.Type) (*collection.Collection, error) {
	tx.latest = true // a commit between the reads of the head and of a page must not show
	e := tx.entry(tx.space, key)
	item := tx.read(e, true)
	if err := item.need(kind); err != nil {
		return nil, err
	}
	if !item.Found {
		return tx.track(collection.New(kind)), nil
	}
	c, err := collection.Open(kind, item.Data, pagesOf{tx: tx, head: e.key})
	if err != nil {
		tx.fail(errDamaged)
		c = collection.New(kind)
	}
	return tx.track(c), nil
}

func (tx *Tx) track(c *collection.Collection) *collection.Collection {
	tx.opened = append(tx.opened, c)
	return c
}

// closeCollections ends a command, and records the failures of its collections.
func (tx *Tx) closeCollections() {
	for _, c := range tx.opened {
		tx.noteFailure(c.Err())
	}
	tx.opened = nil
}

// noteFailure records the failure of a collection. One of its pages is recorded already.
func (tx *Tx) noteFailure(err error) {
	switch {
	case errors.Is(err, collection.ErrDamaged):
		tx.fail(errDamaged)
	case errors.Is(err, collection.ErrLargeElement):
		tx.refusal = errLargeElement
	case errors.Is(err, collection.ErrLargeChange):
		tx.refusal = errLargeChange
	}
}

// fail ends the evaluation, also from within a script or a member.
func (tx *Tx) fail(err error) {
	for level := tx; level != nil; level = level.outer {
		level.failure = err
	}
}

// Save implements [datatype.Tx].
func (tx *Tx) Save(key []byte, c *collection.Collection) {
	if c.Changed() {
		e := tx.entry(tx.space, key)
		tx.storeCollection(e, c, e.Expires)
	}
}

// Replace implements [datatype.Tx].
func (tx *Tx) Replace(key []byte, c *collection.Collection) {
	e := tx.entry(tx.space, key)
	tx.read(e, false)
	tx.storeCollection(e, c, 0)
}

// copyCollection gives an entry a copy of the collection of a key.
func (tx *Tx) copyCollection(from []byte, kind valuetype.Type, to *entry, expires uint64) {
	c, _ := tx.Open(from, kind) // the caller has read the type
	c.Detach()
	tx.read(to, false)
	tx.storeCollection(to, c, expires)
}

// storeCollection writes the changed pages and the head. The caller has read the entry.
func (tx *Tx) storeCollection(e *entry, c *collection.Collection, expires uint64) {
	tx.noteFailure(c.Err())
	if c.Err() != nil {
		return
	}
	exists := c.Len() > 0 || c.Type() == valuetype.Stream
	changes := c.Flush(tx.newGeneration)
	for _, page := range changes.Pages {
		write := effect.Effect{Kind: effect.Set, Key: pagekey.Page(e.key, page.ID), Value: page.Data}
		if page.Data == nil {
			write.Kind = effect.Delete
		}
		tx.writePage(write)
	}
	for _, root := range changes.Subtrees {
		tx.writePage(effect.Effect{Kind: effect.Set, Key: pagekey.SubtreeMarker(e.key, root), Value: []byte(pagekey.Abandoned)})
	}
	if changes.Created != 0 {
		tx.writePage(effect.Effect{Kind: effect.Set, Key: pagekey.Marker(e.key, changes.Created)})
	}
	if changes.Emptied != 0 {
		tx.writePage(effect.Effect{Kind: effect.Delete, Key: pagekey.Marker(e.key, changes.Emptied)})
	}

	switch {
	case exists && e.Found && e.Type == c.Type():
		tx.edit(e, changes.Head, expires)
	case exists:
		tx.put(e, c.Type(), changes.Head, expires)
	case e.Found:
		tx.delete(e)
	}
}

// Sizes replies for each key with nil, or with the number of its type, the number of its elements and its version.
const Sizes = "key.sizes"

func sizes(tx *Tx, a args) (reply, error) {
	all := make([]reply, len(a)-1)
	for i, key := range a[1:] {
		item := tx.Head(key)
		if item.Type.IsCollection() {
			item = tx.Get(key)
		}
		elements := 0
		if c, err := collection.Open(item.Type, item.Data, nil); err == nil {
			elements = c.Len()
		}
		if item.Found {
			all[i] = message.List(message.Number(int(item.Type)), message.Number(elements), message.Value(Version(item.Version)))
		}
	}
	return message.List(all...), nil
}

// Type implements [datatype.Tx].
func (tx *Tx) Type(key []byte) (kind valuetype.Type, found bool) {
	tx.latest = true // Open may follow
	item := tx.Head(key)
	return item.Type, item.Found
}

// String implements [datatype.Tx].
func (tx *Tx) String(key []byte) (value []byte, found bool, err error) {
	item, err := tx.getString(key)
	return item.Data, item.Found, err
}

// SaveString implements [datatype.Tx].
func (tx *Tx) SaveString(key, value []byte) { tx.Edit(key, value, tx.Head(key).Expires) }

// Now implements [datatype.Tx].
func (tx *Tx) Now() int64 { return tx.dateOf(tx.now.Clock) }

// Random implements [datatype.Tx]. A script draws the same numbers in each of its runs.
func (tx *Tx) Random(n int) int { return rand.New(tx.randomSource()).IntN(n) }

func (tx *Tx) randomSource() *rand.PCG {
	if tx.random == nil && tx.outer != nil {
		return tx.outer.randomSource()
	}
	if tx.random == nil {
		tx.random = rand.NewPCG(tx.now.Clock, tx.now.Seed)
	}
	return tx.random
}

func (tx *Tx) newGeneration() uint64 {
	if tx.outer != nil {
		return tx.outer.newGeneration()
	}
	return tx.randomSource().Uint64()
}

// pagesOf implements [collection.Pages]. head is the stored key of the collection.
type pagesOf struct {
	tx   *Tx
	head []byte
}

func (p pagesOf) Page(id collection.PageID, hint *collection.Hint) ([]byte, error) {
	return p.tx.readPage(p.head, pagekey.Page(p.head, id), id, hint)
}

// readPage returns a page with the writes of the transaction. It records an error too.
func (tx *Tx) readPage(head, key []byte, id collection.PageID, hint *collection.Hint) (data []byte, err error) {
	if i, written := tx.pageEffects[string(key)]; written {
		data = tx.effects[i].Value
	} else if tx.outer != nil {
		data, err = tx.outer.readPage(head, key, id, hint)
	} else {
		data, err = tx.loadPage(head, key, id, hint)
	}
	tx.pageBytes += len(data) + pageOverhead
	if err == nil && tx.pageBytes > maxPageBytes {
		err = errPageBytes
	}
	switch {
	case err == errPageBytes: //nolint:errorlint // errors.Is would only compare the codes
		tx.refusal = errPageBytes
	case err != nil:
		tx.failure = err
	}
	return data, err
}

// loadPage returns a page as it was before the request.
func (tx *Tx) loadPage(head, key []byte, id collection.PageID, hint *collection.Hint) ([]byte, error) {
	e := tx.storedEntry(head)
	if remote := tx.remoteOf(e); remote != nil && remote.Pages != nil {
		return remote.Pages.Page(remote.Partition, tx.state(e), id, hint)
	}
	page, err := tx.source.Item(key, Want{Value: true, Latest: true})
	return page.Data, err
}

// writePage records the write of a page or a marker, in place of any earlier one. No client sees their versions.
func (tx *Tx) writePage(write effect.Effect) {
	tx.written += pageCost(write)
	if i, written := tx.pageEffects[string(write.Key)]; written {
		tx.written -= pageCost(tx.effects[i])
		tx.effects[i] = write
		return
	}
	if tx.pageEffects == nil {
		tx.pageEffects = map[string]int{}
	}
	tx.pageEffects[string(write.Key)] = len(tx.effects)
	tx.effects = append(tx.effects, write)

	isNewMarker := write.Key[0] == pagekey.MarkerSpace && write.Kind == effect.Set && len(write.Value) == 0
	if isNewMarker && tx.outer == nil {
		head, id, _ := pagekey.Split(write.Key)
		tx.noteGeneration(tx.storedEntry(head), id.Generation)
	}
}

// generation is one that has pages, and the key whose head has named it.
type generation struct {
	number uint64
	head   *entry
}

func (tx *Tx) noteGeneration(head *entry, number uint64) {
	if number != 0 && tx.outer == nil {
		tx.generations = append(tx.generations, generation{number: number, head: head})
	}
}

// markAbandoned marks the generations whose heads the request has deleted or replaced, so that their
// pages are deleted soon. That is optional, because the primary also compares all markers with their heads.
func (tx *Tx) markAbandoned() {
	for _, g := range tx.generations {
		if g.head.names(g.number) || tx.written > maxEntry/2 {
			continue
		}
		marker := pagekey.Marker(g.head.key, g.number)
		if i, written := tx.pageEffects[string(marker)]; written && tx.effects[i].Kind == effect.Delete {
			continue
		}
		tx.writePage(effect.Effect{Kind: effect.Set, Key: marker, Value: []byte(pagekey.Abandoned)})
	}
}

// Purge returns a plan that deletes pages and markers. It takes no latches, because no head names them.
func Purge(keys [][]byte) Plan { return Plan{purge: keys, Writes: true} }

// Abandon returns a plan that marks those markers as abandoned of which [IsOrphan] is true.
func Abandon(markers [][]byte) Plan {
	p := Plan{abandon: markers, Writes: true}
	for _, marker := range markers {
		p.Keys = append(p.Keys, NameOf(marker))
	}
	return p
}

// abandon executes [Abandon] for one marker.
func (tx *Tx) abandon(key []byte) {
	head, id, _ := pagekey.Split(key)
	tx.loaded = 0 // it keeps no value
	item := tx.read(&entry{key: head}, true)
	marker, err := tx.source.Item(key, Want{Value: true, Latest: true})
	tx.failure = cmp.Or(tx.failure, err)
	if marker.Found && IsOrphan(marker.Data, id.Generation, item, tx.now.Clock) {
		tx.writePage(effect.Effect{Kind: effect.Set, Key: key, Value: []byte(pagekey.Abandoned)})
	}
}

// IsOrphan reports whether no head names a generation, and none is still to come. marker is the value of
// its marker, and head the state of its key.
func IsOrphan(marker []byte, generation uint64, head Item, clock uint64) bool {
	if text, isStaged := bytes.CutPrefix(marker, []byte(pagekey.Staged)); isStaged {
		until, _ := strconv.ParseUint(string(text), 10, 64)
		if clock <= until {
			return false
		}
	}
	return !head.names(generation)
}

// names reports whether the item is a head whose pages have a generation.
func (i Item) names(generation uint64) bool {
	return i.Type.IsCollection() && collection.Generation(i.Data) == generation
}

// The commands of package load. They take a key, and their argument in JSON.
const (
	Load   = "collection.load"
	Digest = "collection.digest"
)

func loadPart(tx *Tx, a args) (reply, error) {
	return message.OK, load.Write(tx.loadKey(a[1]), a[2])
}

func digest(tx *Tx, a args) (reply, error) {
	answer, err := load.Digest(tx.loadKey(a[1]), a[2])
	return message.Value(answer), err
}

// loadKey implements [load.Key].
type loadKey struct {
	pagesOf
	entry *entry
}

func (tx *Tx) loadKey(key []byte) loadKey {
	tx.latest = true // as in Open
	e := tx.entry(tx.space, key)
	return loadKey{pagesOf: pagesOf{tx: tx, head: e.key}, entry: e}
}

func (k loadKey) Clock() uint64 { return k.tx.now.Clock }

func (k loadKey) NewGeneration() uint64 { return k.tx.newGeneration() }

func (k loadKey) Head() (head api.Result, data []byte) {
	item := k.tx.read(k.entry, false)
	head = api.Result{Found: item.Found, Version: Version(item.Version)}
	if item.Expires != 0 {
		head.TTL = int64(item.Expires - k.Clock())
	}
	if item.Type.IsCollection() {
		head.Type = item.Type.String()
		data = k.tx.read(k.entry, true).Data
	}
	return head, data
}

func (k loadKey) Marker(generation uint64) ([]byte, error) {
	if len(k.tx.plan.Commands) > 1 || k.tx.remote != nil {
		return nil, refuse("parts: one with a step must be the only one")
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
	k.tx.put(k.entry, kind, head, k.tx.after(ttl))
}
