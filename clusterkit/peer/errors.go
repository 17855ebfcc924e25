package peer

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
)

var (
	// ErrOutcomeUnknown is wrapped by the error of a write that may have been executed, or may
	// still be executed.
	ErrOutcomeUnknown = errors.New("the outcome is unknown")
	// ErrTooLarge is wrapped by the error for an answer that exceeds the limit of its endpoint.
	ErrTooLarge = errors.New("the answer is too large")
	// ErrMalformed is wrapped by the error for an answer that cannot be decoded.
	ErrMalformed = errors.New("the answer is malformed")
)

// NotExecuted wraps an error that proves that another node has executed nothing,
// so that the request can be repeated.
type NotExecuted struct{ Cause error }

func (e *NotExecuted) Error() string { return e.Cause.Error() }
func (e *NotExecuted) Unwrap() error { return e.Cause }

// Refusal is an answer whose status is not 2xx.
type Refusal struct {
	Status int
	// Header is only set for the caller.
	Header http.Header
	Body   []byte
}

// Refuse returns the error with which the function of [Endpoint.Serve] chooses the status.
func Refuse(status int, text string) error {
	return &Refusal{Status: status, Body: []byte(text)}
}

// Error returns the text of the answer, or its status if it has no text.
func (r *Refusal) Error() string {
	if text := bytes.TrimSpace(r.Body); len(text) > 0 {
		return string(text)
	}
	return r.StatusLine()
}

// StatusLine returns the status with its name, such as "404 Not Found".
func (r *Refusal) StatusLine() string {
	return fmt.Sprintf("%d %s", r.Status, http.StatusText(r.Status))
}

// StatusOf returns the status of the [Refusal] that err wraps, or 0 if there is none.
func StatusOf(err error) int {
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return refusal.Status
	}
	return 0
}
