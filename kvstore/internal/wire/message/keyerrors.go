package message

import (
	"fmt"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The store and the transactions of the Go client both increment keys, and return the same errors.

// ErrNotANumber returns the error for an increment of a key whose value is not an integer.
func ErrNotANumber[T string | []byte](key T) error {
	err := api.Errorf(api.CodeBadRequest, "the key %s holds a string that is not a 64-bit integer: set it to one, or use another key", QuoteKey(key))
	return err.With("reason", api.ReasonNotANumber)
}

// ErrOverflow returns the error for an increment whose sum does not fit into 64 bits.
func ErrOverflow[T string | []byte](key T, value, delta int64) error {
	err := api.Errorf(api.CodeBadRequest, "the key %s holds %d, and adding %d would overflow a 64-bit integer: use another delta, or reset the key",
		QuoteKey(key), value, delta)
	return err.With("reason", api.ReasonOverflow)
}

// quotedKeyBytes is how much of a key an error message shows.
const quotedKeyBytes = 64

// QuoteKey returns a key for an error message. It shortens a long one.
func QuoteKey[T string | []byte](key T) string {
	if len(key) > quotedKeyBytes {
		return fmt.Sprintf("%q... (%d bytes)", string(key[:quotedKeyBytes]), len(key))
	}
	return strconv.Quote(string(key))
}
