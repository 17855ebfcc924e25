package resp

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// refusal is an error for a command in the words of Redis. Its first word is the
// error code.
type refusal string

func (r refusal) Error() string { return string(r) }

const errCrossSlot = refusal("CROSSSLOT Keys in request don't hash to the same slot")

// errTooLarge is the answer to a command that is too large.
const errTooLarge = refusal(command.Limit + "the command is too large")

// errUnsupported returns the error for a command of Redis that this server lacks. kind is "command" or
// "subcommand". Libraries with a fallback look for the words of Redis, so these follow the code.
func errUnsupported(kind string, name []byte) refusal {
	return refusal(fmt.Sprintf(command.Unsupported+"unknown %s '%s': Redis has it, but this server does not", kind, name))
}

// refusalOfInput returns the last answer to a client that has sent a [input.ProtocolError].
func refusalOfInput(err error) refusal {
	if errors.As(err, new(input.TooManyArgs)) {
		return refusal(fmt.Sprintf(command.Limit+"%v: at most %d arguments are allowed", err, input.MaxArgs))
	}
	return refusal("ERR " + err.Error())
}

func errUnknown(a args) refusal {
	if command.RedisHas(a[0]) {
		return errUnsupported("command", a[0])
	}
	var begin []byte
	for _, arg := range a[1:] {
		if len(begin) < 128 {
			begin = fmt.Appendf(begin, "'%s' ", excerpt(arg, 128-len(begin)))
		}
	}
	return refusal(fmt.Sprintf("ERR unknown command '%s', with args beginning with: %s", excerpt(a[0], 128), begin))
}

// excerpt returns the part of an argument that Redis quotes in an error.
func excerpt(arg []byte, limit int) []byte {
	arg, _, _ = bytes.Cut(arg[:min(len(arg), limit)], []byte{0})
	return arg
}

// failure returns the reply for an error of a request for a key.
func (c *client) failure(err error, key []byte) reply {
	return errorReply(c.wording(err, key))
}

func errorReply(text string) reply { return reply{Kind: message.Error, Bytes: []byte(text)} }

// wording converts an error to a Redis error message. Clients retry MOVED and
// CLUSTERDOWN automatically, so these codes are only used if nothing was executed.
// If a write may have been executed, the code is UNKNOWN, which no client retries.
func (c *client) wording(err error, key []byte) string {
	if r := refusal(""); errors.As(err, &r) {
		return string(r)
	}
	e := (*api.Error)(nil)
	if !errors.As(err, &e) {
		return "UNKNOWN internal error: " + err.Error()
	}
	switch e.Code {
	case api.CodeOutcomeUnknown:
		return "UNKNOWN " + e.Message
	case api.CodeUnavailable:
		return "CLUSTERDOWN " + e.Message
	case api.CodeNotPrimary:
		id := e.Details["primary"]
		if to := c.layout.Endpoint(c.server.opts.Map().Node(id)); to.Port != 0 {
			return fmt.Sprintf("MOVED %d %s", slotOf(key), to)
		}
		return fmt.Sprintf("CLUSTERDOWN the primary %s does not speak this protocol: set RESP_ADDR on all nodes", id)
	case api.CodeUnauthenticated:
		return "NOAUTH " + e.Message
	case api.CodeForbidden:
		return "NOPERM " + e.Message
	default:
		return command.Wording(e)
	}
}

// A program that was written for Redis does not expect the errors command.Unsupported and
// command.Limit. The following functions make sure that they do not pass for a success.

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
