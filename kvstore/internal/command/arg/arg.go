// Package arg parses the arguments of commands as Redis does. It accepts the same texts, and its
// errors have the same wording, because some client libraries match on it.
package arg

import (
	"bytes"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Refuse returns the error of a command that Redis would refuse too.
func Refuse(format string, args ...any) *api.Error {
	return api.Errorf(api.CodeBadRequest, format, args...)
}

// An [api.Error] can have the detail "reason" with one of these values. It tells the Redis port how
// to send the error. ReasonCoded marks a text that has its own error code, such as WRONGTYPE, and
// needs no ERR. ReasonUnsupported marks something that Redis offers and this store does not.
const (
	ReasonCoded       = "coded"
	ReasonUnsupported = "unsupported"
)

// RefuseWithCode is like [Refuse], for a text that begins with another error code than ERR.
func RefuseWithCode(text string) *api.Error { return Refuse("%s", text).With("reason", ReasonCoded) }

// Unsupported returns the error for a command that is valid in Redis, but that this store does not
// implement.
func Unsupported(format string, args ...any) *api.Error {
	return Refuse(format, args...).With("reason", ReasonUnsupported)
}

// ErrSyntax is returned for options that a command does not have.
var ErrSyntax = Refuse("syntax error")

// ErrArity returns the error for a command with too few or too many arguments.
func ErrArity(name string) error { return Refuse("wrong number of arguments for '%s' command", name) }

// Is reports whether an argument equals a keyword such as "LIMIT", in upper or lower case. The
// keyword must consist of ASCII letters.
func Is(arg []byte, word string) bool {
	return len(arg) == len(word) && bytes.EqualFold(arg, []byte(word))
}
