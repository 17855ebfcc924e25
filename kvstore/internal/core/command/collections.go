package command

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// This file lets a transaction read and write collections, and implements [datatype.Tx].
//
// The head of a collection is the value of its key, and every change writes it. So latches, intents,
// versions and expiry know nothing of pages.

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
	tx.pages.opened = append(tx.pages.opened, c)
	return c
}

// closeCollections ends a command, and records the failures of its collections.
func (tx *Tx) closeCollections() {
	for _, c := range tx.pages.opened {
		tx.noteFailure(c.Err())
	}
	tx.pages.opened = nil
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

// Type implements [datatype.Tx].
func (tx *Tx) Type(key []byte) (kind valuetype.Type, found bool) {
	tx.latest = true // Open may follow
	item := tx.Metadata(key)
	return item.Type, item.Found
}
