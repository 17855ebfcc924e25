package resp

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A program that was written for Redis does not expect the errors command.Unsupported and
// command.Limit. This file makes sure that they do not pass for a success.

// errUnsupported returns the error for a command of Redis that this server lacks. kind is "command" or
// "subcommand". Libraries with a fallback look for the words of Redis, so these follow the code.
func errUnsupported(kind string, name []byte) refusal {
	return refusal(fmt.Sprintf(command.Unsupported+"unknown %s '%s': Redis has it, but this server does not", kind, name))
}

// redisWouldExecute reports whether an error reply rejects a command that Redis would have executed.
func redisWouldExecute(r reply) bool {
	text := string(r.Bytes)
	return strings.HasPrefix(text, command.Unsupported) || strings.HasPrefix(text, command.Limit)
}

// reportUnsupported brings such a rejection to the notice of the operator and of the client.
func reportUnsupported(c *client, r *response) {
	logRejection(c, r.reply)
	countRejection(c, r)
	r.reply = noticeable(c, r)
}

// noticeable returns such a rejection in a form that the client's library raises.
//
// phpredis returns false for any error of EXEC, but raises one in the list that EXEC returns. Its cluster
// client raises an error of EXEC, and otherwise only CLUSTERDOWN. The only sign of phpredis is that it
// does not introduce itself.
func noticeable(c *client, r *response) reply {
	exec := r.attached.exec
	clustered := c.features.redirector != nil
	switch {
	case c.library.introduced:
		return r.reply
	case r.err == nil: // a script has returned the error, and its writes stay
		return r.reply
	case exec == nil && clustered:
		return errorReply("CLUSTERDOWN " + string(r.reply.Bytes))
	case exec != nil && !clustered && len(exec.commands) > 0:
		return message.List(slices.Repeat([]reply{r.reply}, len(exec.commands))...)
	default:
		return r.reply
	}
}

// logRejection tells the operator, because some libraries hide every error, as the cache of Rails does.
func logRejection(c *client, rejection reply) {
	c.server.refusalLog.Do(func() {
		text := string(excerpt(rejection.Bytes, input.MaxLine))
		c.warn("refusing a command that Redis would execute: check that the program notices the error", "err", text)
	})
}

// countRejection counts a response that rejects a command for a limit, so that the status can name it.
func countRejection(c *client, r *response) {
	if c.needsLogin() {
		return
	}
	commands := []args{r.start.args}
	if exec := r.attached.exec; exec != nil {
		commands = exec.sent.commands
	}
	c.server.opts.Store.ReportRejection(c.caller.Database, commands, r.err)
}

// checkRead rejects a read of one key that is empty or too long. The error has the code ERR, for which
// phpredis returns false, as it does for a missing key.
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
