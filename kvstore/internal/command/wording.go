package command

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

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
	case api.ReasonOverflow:
		return "ERR increment or decrement would overflow"
	case ReasonScript, ReasonReadOnly:
		return e.Message
	default:
		return "ERR " + e.Message
	}
}
