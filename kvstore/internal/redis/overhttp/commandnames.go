package overhttp

import (
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/rediscommand"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file decides which Redis commands the route runs: those in the table of package command, and
// those without keys that a script can call, such as PING.

// checkPublic returns an error if the route does not run a command, or the number of its arguments is wrong.
func checkPublic(args message.Args) *api.Error {
	if len(args) == 0 {
		return api.Errorf(api.CodeBadRequest, `a command is empty: begin it with its name, like ["GET","greeting"]`)
	}
	spec := command.Lookup(args[0])
	switch {
	case spec == nil:
		return checkKeyless(string(args[0]), len(args)-1)
	case spec.Internal():
		return errUnknownCommand(string(args[0]))
	case !spec.Takes(len(args)):
		return errArity(spec.Name)
	case spec.Name == "memory" && !command.Is(args[1], "USAGE"):
		return api.Errorf(api.CodeBadRequest, "this store has only MEMORY USAGE: use kvctl status for the memory of the nodes")
	default:
		return nil
	}
}

// checkKeyless is [checkPublic] for a name that is not in the table. The count is without the name.
func checkKeyless(name string, count int) *api.Error {
	if script, ok := rediscommand.Scripted(name); ok {
		if count < script.MinArgs || count > script.MaxArgs {
			return errArity(strings.ToLower(name))
		}
		return nil
	}
	if advice := rediscommand.Advice(name); advice != "" {
		return api.Errorf(api.CodeBadRequest, "%s", advice)
	}
	if rediscommand.KindOf(name) == rediscommand.Absent {
		return api.Errorf(api.CodeBadRequest, "%s", rediscommand.Lacking(name))
	}
	return errUnknownCommand(name)
}

func errUnknownCommand(name string) *api.Error {
	if strings.Contains(name, " ") {
		return api.Errorf(api.CodeBadRequest, "the name of the command is %.64q: pass the name and each argument as a word of its own", name)
	}
	return api.Errorf(api.CodeBadRequest, "unknown command %.64q: docs/reference/redis.md lists the commands of this store", name)
}

func errArity(name string) *api.Error {
	return api.Errorf(api.CodeBadRequest, "%v", command.ErrArity(name))
}

// scriptKeyless replaces each command that is not in the table with a script that calls it. The commands
// have passed [checkPublic].
//
// A request with a script cannot have an ID. One that only reads needs none, so it loses its ID.
func scriptKeyless(r *message.Request) error {
	first := slices.IndexFunc(r.Commands, isKeyless)
	if first < 0 {
		return nil
	}
	name := strings.ToUpper(string(r.Commands[first][0]))
	for i, args := range r.Commands {
		if isKeyless(args) {
			r.Commands[i] = asScript(args)
		}
	}
	if r.ID != nil && slices.ContainsFunc(r.Commands, mayWrite) {
		return api.Errorf(api.CodeBadRequest, "a request that writes and has %s cannot have an ID: leave the ID out", name)
	}
	r.ID = nil
	return nil
}

func mayWrite(args message.Args) bool { return command.Lookup(args[0]).Writes() }

func isKeyless(args message.Args) bool { return command.Lookup(args[0]) == nil }

// asScript returns a script that calls a command, and returns its reply.
func asScript(args message.Args) message.Args {
	eval := "EVAL_RO"
	if script, _ := rediscommand.Scripted(string(args[0])); script.Writes {
		eval = "EVAL"
	}
	return append(message.Args{[]byte(eval), []byte("return redis.call(unpack(ARGV))"), []byte("0")}, args...)
}
