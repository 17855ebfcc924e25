package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

type (
	args  = message.Args
	reply = message.Reply
)

// These parts of package arg are used by most commands.

func refuse(format string, args ...any) *api.Error { return arg.Refuse(format, args...) }

// The errors of [arg.ErrSyntax] and [arg.ErrNotInteger].
var (
	ErrSyntax     = arg.ErrSyntax
	ErrNotInteger = arg.ErrNotInteger
)

// ErrArity is [arg.ErrArity].
func ErrArity(name string) error { return arg.ErrArity(name) }

// Is is [arg.Is].
func Is(word []byte, want string) bool { return arg.Is(word, want) }

// Integer is [arg.Integer].
func Integer(text []byte) (int64, error) { return arg.Integer(text) }
