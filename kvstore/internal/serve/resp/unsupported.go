package resp

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A program that was written for Redis does not expect the errors command.Unsupported and
// command.Limit. This file makes sure that they do not pass for a success.

// errUnsupported returns the error for a command of Redis that this server lacks. kind is "command" or
// "subcommand". Libraries with a fallback look for the words of Redis, so these follow the code.
func errUnsupported(kind string, name []byte) refusal {
	return refusal(fmt.Sprintf(command.Unsupported+"unknown %s '%s': Redis has it, but this server does not", kind, name))
}

// redisWouldExecute reports whether a reply is the refusal of a command that Redis would have executed.
func redisWouldExecute(r reply) bool {
	if r.Kind != message.Error {
		return false
	}
	text := string(r.Bytes)
	return strings.HasPrefix(text, command.Unsupported) || strings.HasPrefix(text, command.Limit)
}

// noticeable returns such a refusal in a form that the client's library raises.
//
// phpredis returns false for any error of EXEC, but raises one in the list that EXEC returns. Its cluster
// client raises an error of EXEC, and otherwise only CLUSTERDOWN. The only sign of phpredis is that it
// does not introduce itself.
func (c *client) noticeable(a answer) reply {
	switch {
	case c.introduced:
		return a.reply
	case a.err == nil: // a script has returned the error, and its writes stay
		return a.reply
	case a.exec == nil && c.clustered:
		return errorReply("CLUSTERDOWN " + string(a.reply.Bytes))
	case a.exec != nil && !c.clustered && len(a.exec.commands) > 0:
		return message.List(slices.Repeat([]reply{a.reply}, len(a.exec.commands))...)
	default:
		return a.reply
	}
}

// logRefusal tells the operator, because some libraries hide every error, as the cache of Rails does.
func (c *client) logRefusal(refused reply) {
	c.server.refusalLog.Do(func() {
		text := string(excerpt(refused.Bytes, input.MaxLine))
		c.warn("refusing a command that Redis would execute: check that the program notices the error", "err", text)
	})
}

// reportRefusal counts an answer that refuses a command for a limit, so that the status can name it.
func (c *client) reportRefusal(a answer) {
	if c.needsLogin() {
		return
	}
	commands := []args{a.start.args}
	if a.exec != nil {
		commands = a.exec.sent.commands
	}
	c.server.opts.Store.Refused(c.caller.Database, commands, a.err)
}

// checkRead returns an error for a read of one key that cannot exist. It has the code ERR, because the
// false that phpredis makes of it is the right answer.
func checkRead(cmd *row, a args) error {
	severalKeys := cmd.Keys.Apart && len(a) > 2
	if cmd.Writes() || cmd.Keys.Counted || severalKeys {
		return nil
	}
	if err := command.CheckKey(a[1]); err != nil {
		return refusal("ERR " + err.Error())
	}
	return nil
}
