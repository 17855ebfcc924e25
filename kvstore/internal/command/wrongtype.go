package command

import (
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// typeWords has the noun for each type in an error, and a command that reads it.
var typeWords = map[valuetype.Type]struct{ noun, reader string }{
	valuetype.String:    {"string", "GET"},
	valuetype.Hash:      {"hash", "HGETALL"},
	valuetype.List:      {"list", "LRANGE"},
	valuetype.Set:       {"set", "SMEMBERS"},
	valuetype.SortedSet: {"sorted set", "ZRANGE"},
	valuetype.Stream:    {"stream", "XRANGE"},
}

// Need returns an error if the item, which is that of key, has a value of another type.
func (i Item) Need(key []byte, kind valuetype.Type) error {
	if !i.Found || i.Type == kind {
		return nil
	}
	return ErrWrongType(key, i.Type, kind)
}

// ErrWrongType returns the error for a key of another type than a command needs. Redis clients get the
// WRONGTYPE text of Redis instead: see [Wording].
func ErrWrongType(key []byte, has, needs valuetype.Type) error {
	held := typeWords[has]
	err := reject("the key %s holds a %s, not a %s: use a command for that type, such as %s, or another key",
		message.QuoteKey(key), held.noun, typeWords[needs].noun, held.reader)
	return err.With("reason", api.ReasonWrongType).With("type", has.String())
}
