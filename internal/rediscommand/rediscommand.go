// Package rediscommand says how a user can run a Redis command without the Redis port. The HTTP route
// for commands, the Go client and kvctl all need that, and kvctl cannot import the store's own table.
//
// The functions take the name of a command in upper or lower case.
package rediscommand

import (
	_ "embed"
	"iter"
	"maps"
	"slices"
	"strings"
)

// names has a line such as "hset writes" for each command. TestTheNamesForKvctlAreCurrent in
// kvstore/internal/redis/datatype generates it from the table of the store, so do not edit it.
//
//go:embed names.txt
var names string

// Kind says what the table of the store has under a name.
type Kind string

// The kinds of names.
const (
	// Reads and Writes are the commands on keys, such as HGET and HSET.
	Reads  Kind = "reads"
	Writes Kind = "writes"
	// Absent is a command of Redis that is not in the table, such as GEOADD. The Redis port may have
	// it all the same: see [Scripted] and [Advice].
	Absent Kind = "absent"
)

// All returns the names in lower case, with their kinds.
func All() iter.Seq2[string, Kind] {
	return func(yield func(string, Kind) bool) {
		for line := range strings.Lines(names) {
			name, kind, _ := strings.Cut(strings.TrimSpace(line), " ")
			if !yield(name, Kind(kind)) {
				return
			}
		}
	}
}

// KindOf returns the kind of a name, or "" if [All] lacks it.
func KindOf(name string) Kind {
	for known, kind := range All() {
		if strings.EqualFold(name, known) {
			return kind
		}
	}
	return ""
}

// Script describes a command that names no keys, and that a script can call. The HTTP route runs it as
// a script of one line. So it is atomic with the rest of its request, and needs the same rights as there.
type Script struct {
	// MinArgs and MaxArgs limit the number of arguments after the name.
	MinArgs, MaxArgs int
	// Writes is set if a client must not repeat the command.
	Writes bool
}

var scripts = map[string]Script{
	"ping":     {MaxArgs: 1},
	"echo":     {MinArgs: 1, MaxArgs: 1},
	"time":     {},
	"keys":     {MinArgs: 1, MaxArgs: 1},
	"publish":  {MinArgs: 2, MaxArgs: 2, Writes: true},
	"spublish": {MinArgs: 2, MaxArgs: 2, Writes: true},
}

// Scripted reports whether the HTTP route runs a command as a script, and describes it.
func Scripted(name string) (Script, bool) {
	script, found := scripts[strings.ToLower(name)]
	return script, found
}

// Runnable returns the sorted names of all commands that the HTTP route runs.
func Runnable() []string {
	runnable := slices.Collect(maps.Keys(scripts))
	for name, kind := range All() {
		if kind != Absent {
			runnable = append(runnable, name)
		}
	}
	slices.Sort(runnable)
	return runnable
}
