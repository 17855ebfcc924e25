package command

import (
	"errors"
	"regexp"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/arg"
)

// These error codes begin the refusal of a command that Redis would have executed. The code ERR is
// only for what Redis refuses too: phpredis turns it into false, which programs take for an answer.
const (
	// Unsupported is for a command, an option or an argument that this server lacks.
	Unsupported = "UNSUPPORTED "
	// Limit is for a command that passes a limit of this server.
	Limit = "LIMIT "
)

// scriptLimit matches the errors of a script that has passed a limit of the interpreter or of its
// compiler. They arrive with the code ERR, also from primaries of earlier releases.
var scriptLimit = regexp.MustCompile(`^ERR (the script |the reply of the script |Error compiling script.*( at most | has more than )\d)`)

// scriptUnsupported matches the errors of a script that has used a part of Redis's Lua libraries that this
// server lacks. These parts stay nil, so that a script can test for them.
var scriptUnsupported = regexp.MustCompile(`^ERR .*(` +
	`nonexistent global variable '(coroutine|load|getfenv|setfenv|gcinfo)'|` +
	`attempt to call field '(foreachi?|unpack_(one|limit)|acl_check_cmd|(en|de)code_[a-z_]+)' \(a nil value\))`)

// Wording returns the error with which a command has refused its arguments or its keys, in the words
// of Redis.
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

// codeOf returns the error code for the message of an error. It compares messages, because the error
// may be a copy from another node.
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
