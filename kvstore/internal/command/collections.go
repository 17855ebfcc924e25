package command

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// This file lets commands read and write collections: hashes, lists, sets, sorted sets and streams.
//
// A collection is a tree. Its root, the head, is the value of the collection's key. A large collection
// has further nodes, its pages, under keys that clients do not see. Every change writes the head, so
// locks, versions and expiry need only deal with the collection's key, as with a string.

var errDamaged = api.Errorf(api.CodeUnavailable, "a page of the collection is missing or damaged: "+
	"kvctl partition verify names the key, and counts its lost elements")

// Open returns the collection of a key, or an empty one if the key is absent. It returns an error if the
// key has another type. Changes stay in the returned value until [Tx.Save]. So two calls for the same
// key return independent copies.
func (tx *Tx) Open(key []byte, kind valuetype.Type) (*collection.Collection, error) {
	// Read with the writes that are not committed yet. Otherwise a commit between the reads of the
	// head and of a page could show the command parts of two different states.
	tx.latest = true
	e := tx.entry(tx.space, key)
	item := tx.read(e, true)
	if err := item.Need(key, kind); err != nil {
		return nil, err
	}
	if !item.Found {
		return tx.NewCollection(kind), nil
	}
	c, err := tx.budget().Open(kind, item.Data, pagesOf{tx: tx, head: e.key})
	if err != nil {
		tx.fail(errDamaged)
		c = tx.NewCollection(kind)
	}
	return c, nil
}

// NewCollection returns an empty collection for [Tx.Replace].
func (tx *Tx) NewCollection(kind valuetype.Type) *collection.Collection {
	c := collection.New(kind)
	c.LimitTo(tx.budget())
	return c
}

// MayGrow reports whether the request is retried as a large one if it exceeds
// a limit.
func (tx *Tx) MayGrow() bool { return tx.request != nil && tx.willGrow(api.ErrTooLarge) }

// budget returns what holds the collections of the current command to the limits of the request.
func (tx *Tx) budget() *collection.Budget {
	if !tx.pages.opened {
		tx.pages.opened = true
		tx.pages.budget.Limits = collection.Limits{
			Element: tx.limits.Element,
			Written: tx.limits.Written,
			Read:    tx.limits.Pages,
			Cached:  tx.limits.Cached,
			Guesses: tx.MayGrow(),
		}
	}
	return &tx.pages.budget
}

// closeCollections runs after a command. A collection keeps its first error instead of returning it
// from each method, so closeCollections passes the errors of those that the command has opened to tx.
func (tx *Tx) closeCollections() {
	tx.noteFailure(tx.pages.budget.End())
	tx.pages.opened = false
}

// noteFailure ends the request if err says that a collection is corrupt or has exceeded a size limit.
// Other errors come from reading a page, and [Tx.readPage] has recorded those already.
func (tx *Tx) noteFailure(err error) {
	switch {
	case err == nil:
	case errors.Is(err, collection.ErrDamaged):
		tx.fail(errDamaged)
	case errors.Is(err, collection.ErrLargeElement):
		tx.rejection = api.Errorf(api.CodeTooLarge, "element: it has more than %d bytes with its field: store it in parts", tx.limits.Element)
	case errors.Is(err, collection.ErrLargeChange):
		tx.rejection = tx.ErrLargeChange()
	case errors.Is(err, collection.ErrLargeRead):
		tx.rejection = tx.ErrLargeRead()
	}
}

// Save stores a collection from [Tx.Open] if it has changed, and keeps the expiry. It deletes the key of
// an empty one, except for a stream. The collection cannot be used afterwards.
func (tx *Tx) Save(key []byte, c *collection.Collection) {
	if c.Changed() {
		e := tx.entry(tx.space, key)
		tx.storeCollection(e, c, e.Expires)
	}
}

// Replace stores a new collection in place of any value of the key,
// without an expiry.
func (tx *Tx) Replace(key []byte, c *collection.Collection) {
	e := tx.entry(tx.space, key)
	tx.read(e, false)
	tx.storeCollection(e, c, 0)
}

// copyCollection stores a copy of the collection of the key from under the key to. It copies all
// pages, because the key of a page contains that of its collection.
func (tx *Tx) copyCollection(from []byte, kind valuetype.Type, to *entry, expires uint64) {
	c, _ := tx.Open(from, kind) // cannot fail: the caller has taken kind from this key
	c.Detach()
	tx.read(to, false)
	tx.storeCollection(to, c, expires)
}

// storeCollection records the writes that store a collection under the key e: its changed pages, the
// markers that say which pages are in use, and its head. As in Redis, an empty collection deletes the
// key, unless it is a stream. The caller has read e.
func (tx *Tx) storeCollection(e *entry, c *collection.Collection, expires uint64) {
	tx.noteFailure(c.Err())
	if c.Err() != nil {
		return
	}
	exists := c.Len() > 0 || c.Type() == valuetype.Stream
	changes := c.Flush(tx.newGeneration)
	written := 0
	for _, page := range changes.Pages {
		write := effect.Effect{Kind: effect.Set, Key: pagekey.Page(e.key, page.ID), Value: page.Data}
		if page.Data == nil {
			write.Kind = effect.Delete
		}
		// The key of each page contains that of the collection. A long one makes the writes many times
		// larger than the pages, so the check after the command would come too late.
		written += pageCost(write)
		if written > tx.limits.Written {
			tx.rejection = tx.ErrLargeChange()
			return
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

// Type returns the type of a key, without needing its value.
func (tx *Tx) Type(key []byte) (kind valuetype.Type, found bool) {
	tx.latest = true // the command may call Open next, and must see the same state there
	item := tx.Metadata(key)
	return item.Type, item.Found
}
