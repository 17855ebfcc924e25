package command

import (
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file lets a request edit a string many times and copy it once, as a script does that sets
// thousands of bits in a Bloom filter. The first edit makes a private copy: one that only the key's
// [entry] and its effect refer to. Later edits change that copy in place. Any ordinary read ends this,
// because its caller may keep the value, as the reply of a GET does.

// InspectString returns the item of a key, or an error if it is a collection. The caller must keep no
// part of the value.
func (tx *Tx) InspectString(key []byte) (Item, error) {
	e := tx.entry(tx.space, key)
	private := e.private
	item := tx.read(e, true)
	e.private = private
	return item, item.Need(key, valuetype.String)
}

// EditString calls edit with the string of a key, which zeros have filled up to length bytes. edit may
// change the first length bytes, reports whether it has, and must not keep the value. The key keeps its
// expiry. EditString returns an error if the key holds a collection, or the string would be too long.
func (tx *Tx) EditString(key []byte, length int, edit func(value []byte) (changed bool)) error {
	item, err := tx.InspectString(key)
	if err != nil {
		return err
	}
	if length == 0 {
		edit(item.Data)
		return nil
	}
	if length > tx.limits.Value {
		return tx.ErrGrown(uint64(length))
	}

	e := tx.entry(tx.space, key)
	growth := max(0, length-len(item.Data))
	var value []byte
	if e.private {
		value = append(item.Data, make([]byte, growth)...) //nolint:gocritic // it replaces item.Data below
	} else {
		value = make([]byte, len(item.Data)+growth)
		copy(value, item.Data)
	}
	if changed := edit(value); changed || growth > 0 {
		tx.edit(e, value, item.Expires)
		e.private = true
	}
	return nil
}

// ErrGrown returns the error for a string that would grow to this length, which exceeds the limit.
func (tx *Tx) ErrGrown(length uint64) error {
	return api.Errorf(api.CodeTooLarge, "value: it would have %d bytes, at most %d are allowed", length, tx.limits.Value)
}
