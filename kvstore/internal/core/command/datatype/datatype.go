// Package datatype has the commands of the Redis types beyond plain strings: hashes, lists, sets,
// sorted sets, streams, bit fields and HyperLogLogs. Each command is a function over a [Tx], and
// has a row in the table of package command.
//
// A command checks its arguments and opens all its keys before it saves the first. The reason is
// that a script can catch a command's error and go on, so a command that fails must not have
// written anything.
package datatype

import (
	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

type (
	args  = message.Args
	reply = message.Reply
)

// Command is the function that executes a command. Its arguments begin with the command's name, so
// the key of HGET is at index 1. The caller has checked their number against the command's row in
// the table of package command.
type Command = func(Tx, message.Args) (message.Reply, error)

// Tx is how a command reads and writes its keys. It shows the writes of earlier commands in the
// same request.
//
// A command need not handle failures of the store, such as a key that the disk cannot read or an
// operation that exceeds a limit. The key then appears empty, and the Tx remembers the failure. The
// client gets that in place of whatever the command returns.
type Tx interface {
	// Open returns the collection of a key, or an empty one if the key is absent. It returns an
	// error if the key has another type. Changes stay in the returned value until Save. So two
	// calls for the same key return independent copies.
	Open(key []byte, kind valuetype.Type) (*collection.Collection, error)
	// Save stores a collection from Open, if it has changed, and keeps the expiry. It deletes the key of
	// an empty one, except for a stream. The collection cannot be used afterwards.
	Save(key []byte, c *collection.Collection)
	// NewCollection returns an empty collection for Replace.
	NewCollection(kind valuetype.Type) *collection.Collection
	// Replace stores a new collection, as SUNIONSTORE does with its result. Unlike Save, it
	// replaces a value of any type, and removes the expiry.
	Replace(key []byte, c *collection.Collection)
	// Type returns the type of a key.
	Type(key []byte) (kind valuetype.Type, found bool)

	// String returns the string of a key, which the caller must not change. It returns an error if
	// the key holds a collection.
	String(key []byte) (value []byte, found bool, err error)
	// SaveString stores a string for a key that String has read, and keeps the expiry.
	SaveString(key, value []byte)
	// EditString calls edit with the string of a key, which zeros have filled up to length bytes. edit may
	// change the first length bytes, reports whether it has, and must not keep the value. The key keeps its
	// expiry. EditString returns an error if the key holds a collection, or the string would be too long.
	EditString(key []byte, length int, edit func(value []byte) (changed bool)) error

	// Now returns the milliseconds since 1970.
	Now() int64
	// Random returns a number from 0 to below n.
	Random(n int) int
	// Limits returns the limits of the request.
	Limits() *limits.Request
	// MayGrow reports whether the request is repeated with higher limits if it passes one. A command may then
	// give up as soon as that is probable.
	MayGrow() bool
}

// ErrManyItems returns the error for a reply with more items than the request may have.
func ErrManyItems(tx Tx) error {
	return api.Errorf(api.CodeTooLarge, "the reply would have more than %d items: read the collection in parts, by ranges or with a scan", tx.Limits().Items)
}

// ErrLargeChange returns the error for a command that would write more pages than the request may.
func ErrLargeChange(tx Tx) *api.Error {
	e := api.Errorf(api.CodeTooLarge, "commands: the command would write more than %d bytes of a collection: do it in parts", tx.Limits().Written)
	return message.ExplainLimit(tx.Limits(), e, tx.Limits().Written+1, limits.Large.Written)
}

// ErrLargeRead returns the error for a request that would read more pages than it may.
func ErrLargeRead(tx Tx) *api.Error {
	return api.Errorf(api.CodeTooLarge, "commands: the request would read more than %d bytes of collections: "+
		"read them in parts, by ranges or with a scan", tx.Limits().Pages)
}
