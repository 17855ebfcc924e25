package api

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// Code is the stable name of an error, the same in Go and on the wire.
type Code string

// Every code except [CodeOutcomeUnknown] proves that the operation was not
// executed, so it is safe to retry.
const (
	CodeBadRequest      Code = "bad_request"
	CodeNotFound        Code = "not_found"
	CodeConditionFailed Code = "condition_failed"
	CodeNotPrimary      Code = "not_primary"
	CodeUnavailable     Code = "unavailable"
	CodeTooLarge        Code = "too_large"
	// CodeTimeout says that the client stopped sending its request.
	CodeTimeout         Code = "request_timeout"
	CodeUnauthenticated Code = "unauthenticated"
	CodeForbidden       Code = "forbidden"
	CodeConflict        Code = "conflict"
	CodeSnapshotGone    Code = "snapshot_gone"
	CodeHistoryGone     Code = "history_gone"
	CodeOutcomeUnknown  Code = "outcome_unknown"
)

// Sentinel errors for [errors.Is]. An [*Error] matches the sentinel with the same
// code, whatever its message, even if it was decoded from a response.
var (
	ErrBadRequest      = &Error{Code: CodeBadRequest, Message: "bad request"}
	ErrNotFound        = &Error{Code: CodeNotFound, Message: "key not found"}
	ErrConditionFailed = &Error{Code: CodeConditionFailed, Message: "condition failed"}
	ErrNotPrimary      = &Error{Code: CodeNotPrimary, Message: "this node is not the primary of the key"}
	ErrUnavailable     = &Error{Code: CodeUnavailable, Message: "the partition is not serving"}
	ErrTooLarge        = &Error{Code: CodeTooLarge, Message: "too large"}
	ErrUnauthenticated = &Error{Code: CodeUnauthenticated, Message: "unauthenticated"}
	ErrForbidden       = &Error{Code: CodeForbidden, Message: "forbidden"}
	ErrConflict        = &Error{Code: CodeConflict, Message: "conflict"}
	// ErrSnapshotGone is returned when the snapshot that a scan started with no
	// longer exists.
	ErrSnapshotGone = &Error{Code: CodeSnapshotGone, Message: "the snapshot of this scan no longer exists"}
	// ErrHistoryGone is returned when a watch cannot continue from its cursor, because the
	// changes since then are no longer known.
	ErrHistoryGone = &Error{Code: CodeHistoryGone, Message: "the changes after this cursor are no longer known: read the keys again, and start a new watch"}
	// ErrOutcomeUnknown is returned when a write may have been executed, or may
	// still be executed. Do not retry such a write blindly, and do not report it as
	// failed.
	ErrOutcomeUnknown = &Error{Code: CodeOutcomeUnknown, Message: "the outcome of the write is unknown"}
)

// Error is an error of the key-value API. Every unsuccessful response has it in
// the JSON field "error".
type Error struct {
	Code    Code   `json:"code"`
	Message string `json:"message"`
	// Details are machine-readable facts:
	//   - "primary" and "address" with CodeNotPrimary
	//   - "limit" with CodeTooLarge
	//   - "version" with CodeConditionFailed, if the key has a value
	//   - "reason" with CodeBadRequest, for an increment or a key of the wrong type
	//   - "command", the index of the command in the batch that failed
	Details map[string]string `json:"details,omitempty"`
}

// Values of the detail "reason" of a failed increment.
const (
	ReasonNotANumber = "not_a_number"
	ReasonOverflow   = "overflow"
)

// ReasonOtherCluster is the value of the detail "reason" if a request was not executed because it
// would have reached another cluster than the intended one.
const ReasonOtherCluster = "other_cluster"

// ReasonBehindLarge is the value of the detail "reason" with [CodeUnavailable] if a request has waited for
// a large one. The cluster is healthy, and a repetition succeeds when the large request has ended.
const ReasonBehindLarge = "behind_large_request"

// ReasonValueLost is the value of the detail "reason" if a command needs a value that is corrupt on
// all reachable replicas. The key can still be overwritten or deleted.
const ReasonValueLost = "value_lost"

// IsValueLost reports whether err has [ReasonValueLost]. Such an error also matches [ErrUnavailable],
// but a retry succeeds only after a node with an intact copy has returned.
func IsValueLost(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Details["reason"] == ReasonValueLost
}

// ReasonWrongType is the value of the detail "reason" if a key has another type than a command
// needs. The detail "type" has the type of the key.
const ReasonWrongType = "wrong_type"

// IsWrongType reports whether err says that a key has another type than a command needs. Such an
// error also matches [ErrBadRequest].
func IsWrongType(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok {
		return false
	}
	// The error of a script has only the words of Redis.
	return e.Details["reason"] == ReasonWrongType || e.Code == CodeBadRequest && strings.HasPrefix(e.Message, "WRONGTYPE ")
}

// Errorf returns an error of the given code.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// With returns a copy of e with one more detail.
func (e *Error) With(name, value string) *Error {
	c := &Error{Code: e.Code, Message: e.Message, Details: map[string]string{name: value}}
	for k, v := range e.Details {
		if k != name {
			c.Details[k] = v
		}
	}
	return c
}

// Error returns the message. After a failed condition, it also names the current version of the key.
func (e *Error) Error() string {
	version := e.Details["version"]
	if e.Code != CodeConditionFailed || version == "" {
		return e.Message
	}
	quoted := strconv.Quote(version)
	if strings.Contains(e.Message, quoted) {
		return e.Message
	}
	return e.Message + ": the current version is " + quoted
}

// Is reports whether target is an [*Error] of the same code.
func (e *Error) Is(target error) bool {
	var t *Error
	return errors.As(target, &t) && t.Code == e.Code
}

// ErrorBody is the body of every unsuccessful response.
type ErrorBody struct {
	Error *Error `json:"error"`
}

// Status returns the HTTP status for the code, and 500 for an unknown code.
func (c Code) Status() int {
	switch c {
	case CodeBadRequest:
		return http.StatusBadRequest
	case CodeNotFound:
		return http.StatusNotFound
	case CodeConditionFailed:
		return http.StatusPreconditionFailed
	case CodeNotPrimary:
		return http.StatusMisdirectedRequest
	case CodeUnavailable:
		return http.StatusServiceUnavailable
	case CodeTooLarge:
		return http.StatusRequestEntityTooLarge
	case CodeTimeout:
		return http.StatusRequestTimeout
	case CodeUnauthenticated:
		return http.StatusUnauthorized
	case CodeForbidden:
		return http.StatusForbidden
	case CodeConflict:
		return http.StatusConflict
	case CodeSnapshotGone, CodeHistoryGone:
		return http.StatusGone
	case CodeOutcomeUnknown:
		return http.StatusGatewayTimeout
	default:
		return http.StatusInternalServerError
	}
}
