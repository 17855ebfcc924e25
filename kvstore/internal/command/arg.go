package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Short names for the arguments of a command, whose first is its name, and for its reply.
type (
	args  = message.Args
	reply = message.Reply
)

// Package arg parses the arguments of commands, and has their errors. This file gives short names to
// the parts that most commands use.

func reject(format string, args ...any) *api.Error { return arg.Refuse(format, args...) }

// The errors of Redis for invalid options, and for an argument that is not an integer.
var (
	ErrSyntax     = arg.ErrSyntax
	ErrNotInteger = arg.ErrNotInteger
)

// ErrArity returns the error of Redis for a command with the wrong number of arguments.
func ErrArity(name string) error { return arg.ErrArity(name) }

// Is reports whether an argument is the keyword want, such as "NX", in any case: see [arg.Is].
func Is(word []byte, want string) bool { return arg.Is(word, want) }

// Integer parses an argument as a 64-bit integer, as strictly as Redis does: see [arg.Integer].
func Integer(text []byte) (int64, error) { return arg.Integer(text) }
