// Package datatype has the commands of the types beyond plain strings, one file for each type. Each
// is a function over a [Tx], and has a row in the table of package command.
//
// A command checks its arguments and opens all its keys before it saves the first. A script goes on
// after an error of a command, so that error must leave no write behind.
package datatype

import (
	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

type (
	args  = message.Args
	reply = message.Reply
)

// Command is the function of a command. It gets the name too, and a number of arguments that fits its row.
type Command = func(Tx, message.Args) (message.Reply, error)

// Tx is the view that a command has of its keys. If a key cannot be read, or an operation passes a
// limit, the key appears empty, and the request ends with that failure in place of the reply.
type Tx interface {
	// Open returns the collection of a key, or an empty one. The error is for a key of another type. Each
	// call returns a copy of its own, which does not see the changes of another.
	Open(key []byte, kind valuetype.Type) (*collection.Collection, error)
	// Save stores a collection from Open, if it has changed, and keeps the expiry. It deletes the key of
	// an empty one, except for a stream. The collection cannot be used afterwards.
	Save(key []byte, c *collection.Collection)
	// Replace is like Save for a new collection. It replaces any value, and removes the expiry.
	Replace(key []byte, c *collection.Collection)
	// Type returns the type of a key.
	Type(key []byte) (kind valuetype.Type, found bool)

	// String returns the string of a key, which the caller must not change. The error is for a collection.
	String(key []byte) (value []byte, found bool, err error)
	// SaveString stores a string for a key that String has read, and keeps the expiry.
	SaveString(key, value []byte)

	// Now returns the milliseconds since 1970.
	Now() int64
	// Random returns a number from 0 to below n.
	Random(n int) int
}

// ErrManyItems is returned for a reply with more than [message.MaxItems] items.
var ErrManyItems = api.Errorf(api.CodeTooLarge, "the reply would have more than %d items: read the collection in parts, by ranges or with a scan", message.MaxItems)
