// Package datatype has the commands of the Redis types beyond plain strings: hashes, lists, sets,
// sorted sets, streams, substrings, bits and HyperLogLogs. Each command is a function over a
// [command.Tx], and has a row in rows.go. The package also has what the other Redis packages share about
// commands: glob patterns, and the names of the commands that this server lacks.
//
// A command checks its arguments and opens all its keys before it saves the first. The reason is
// that a script can catch a command's error and go on, so a command that fails must not have
// written anything.
//
// A command need not handle failures of the store, such as a key that the disk cannot read or an
// operation that exceeds a limit. The key then appears empty, and the Tx remembers the failure. The
// client gets that in place of whatever the command returns.
package datatype

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

type (
	args  = message.Args
	reply = message.Reply
)

// Command is the function that executes a command. Its arguments begin with the command's name, so
// the key of HGET is at index 1. The caller has checked their number against the command's row.
type Command = func(*command.Tx, message.Args) (message.Reply, error)

// ValidFlushOptions reports whether the options of a command such as FLUSHDB or SCRIPT FLUSH are
// valid: none, SYNC or ASYNC.
func ValidFlushOptions(options message.Args) bool {
	if len(options) != 1 {
		return len(options) == 0
	}
	return command.Is(options[0], "SYNC") || command.Is(options[0], "ASYNC")
}
