package resp

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// refusal is an error for a command in the words of Redis. Its first word is the
// error code.
type refusal string

func (r refusal) Error() string { return string(r) }

func errManyArgs(limit int) refusal {
	return refusal(fmt.Sprintf(command.Limit+"the command is too large: it may have at most %d arguments", limit))
}

// refusalOfInput returns the last answer to a client that has sent a [input.ProtocolError].
func refusalOfInput(err error) refusal {
	if errors.As(err, new(input.TooManyArgs)) {
		return refusal(fmt.Sprintf(command.Limit+"%v: at most %d arguments are allowed", err, input.MaxArgs))
	}
	return refusal("ERR " + err.Error())
}

func errUnknown(a args) refusal {
	if datatype.RedisHas(a[0]) {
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
		if to := c.features.redirector.currentLayout().Endpoint(c.server.opts.Map().Node(id)); to.Port != 0 {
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
