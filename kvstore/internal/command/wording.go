package command

import (
	"errors"
	"regexp"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
)

// These error codes begin the message when this server refuses a command that Redis would have
// executed. The usual code ERR is kept for what Redis refuses too. The reason is that the client
// library phpredis turns an ERR into the result false, which programs mistake for an answer.
const (
	// Unsupported is for a command, an option or an argument that this server lacks.
	Unsupported = "UNSUPPORTED "
	// Limit is for a command that passes a limit of this server.
	Limit = "LIMIT "
)

// scriptLimit matches the errors of a script that has passed a limit of the interpreter or of its
// compiler. They arrive with the code ERR, so [Wording]
// recognizes them by their text, and changes the code to [Limit].
var scriptLimit = regexp.MustCompile(`^ERR (the script |the reply of the script |Error compiling script.*( at most | has more than )\d)`)

// scriptUnsupported matches the errors of a script that has used a part of Redis's Lua libraries that
// this server lacks, so that [Wording] can give them the code [Unsupported]. These parts are simply
// nil, so that a script can test for them. Using one therefore causes an ordinary error of Lua.
var scriptUnsupported = regexp.MustCompile(`^ERR .*(` +
	`nonexistent global variable '(coroutine|load|getfenv|setfenv|gcinfo|newproxy|os)'|` +
	`attempt to call field '(unpack_(one|limit)|acl_check_cmd|dump|new|(en|de)code_[a-z_]+)' \(a nil value\))`)

// Wording returns the text that a Redis client or a script gets for the error of a command. It begins
// with an error code, such as ERR or WRONGTYPE. Where the HTTP API has a message of its own, Wording
// replaces it with that of Redis.
func Wording(err error) string {
	e, ok := errors.AsType[*api.Error](err)
	if !ok {
		return "ERR " + err.Error()
	}
	switch e.Details["reason"] {
	case api.ReasonNotANumber:
		return "ERR " + ErrNotInteger.Message
	case api.ReasonWrongType:
		return "WRONGTYPE Operation against a key holding the wrong kind of value"
	case api.ReasonOverflow:
		return "ERR increment or decrement would overflow"
	case arg.ReasonCoded:
		return e.Message
	case arg.ReasonUnsupported:
		return Unsupported + e.Message
	case ReasonScript, ReasonReadOnly:
		if scriptLimit.MatchString(e.Message) {
			return Limit + strings.TrimPrefix(e.Message, "ERR ")
		}
		if scriptUnsupported.MatchString(e.Message) {
			return Unsupported + strings.TrimPrefix(e.Message, "ERR ")
		}
		return e.Message
	default:
		return codeOf(e) + e.Message
	}
}

// codeOf returns the code to put before the message of an error for a Redis client: [Limit],
// [Unsupported] or ERR. It recognizes some errors by their messages, because e may be a copy that has
// come from another node.
func codeOf(e *api.Error) string {
	switch {
	case e.Code == api.CodeTooLarge, e.Details["reason"] == reasonUndeclared:
		return Limit
	case e.Code != api.CodeBadRequest, e.Message == errEmptyKey.Message, e.Message == errSetCondition.Message:
		return Unsupported
	default:
		return "ERR "
	}
}
