// Package arg parses the arguments of commands as Redis does, and refuses them in its words.
package arg

import (
	"bytes"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Refuse returns the error of a command that Redis would refuse too.
func Refuse(format string, args ...any) *api.Error {
	return api.Errorf(api.CodeBadRequest, format, args...)
}

// These values of the detail "reason" decide the code of an error on the Redis port.
const (
	ReasonCoded       = "coded"
	ReasonUnsupported = "unsupported"
)

// RefuseWithCode is like [Refuse], for a text that begins with another error code than ERR.
func RefuseWithCode(text string) *api.Error { return Refuse("%s", text).With("reason", ReasonCoded) }

// Unsupported returns the error of a command that Redis would execute.
func Unsupported(format string, args ...any) *api.Error {
	return Refuse(format, args...).With("reason", ReasonUnsupported)
}

// ErrSyntax is returned for options that a command does not have.
var ErrSyntax = Refuse("syntax error")

// ErrArity returns the error for a command with too few or too many arguments.
func ErrArity(name string) error { return Refuse("wrong number of arguments for '%s' command", name) }

// Is reports whether an argument is a word of ASCII letters, in any case.
func Is(arg []byte, word string) bool {
	return len(arg) == len(word) && bytes.EqualFold(arg, []byte(word))
}
