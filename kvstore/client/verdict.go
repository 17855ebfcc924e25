package client

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// verdict is the conclusion from one attempt of an operation.
type verdict int

const (
	// again: the attempt had no effect, and another one may succeed.
	again verdict = iota
	// succeeded and refused are final, and leave no doubt about the outcome.
	succeeded
	refused
	// unknown: the write may have been executed, or may still be. Final.
	unknown
)

// want is what a successful answer must have besides its status.
type want int

const (
	wantNothing want = iota
	wantVersion
	// wantBody requires a body that can be decoded.
	wantBody
)

// attempt is the result of one request to one node: an answer or an error.
type attempt struct {
	write bool
	want  want
	// sent is true if the request header may have left this machine.
	sent   bool
	answer *answer
	err    error
}

// answer is a complete HTTP answer.
type answer struct {
	status  int
	version string
	ttl     time.Duration
	body    []byte
	// libraryOnly is true if the node says that it has no store.
	libraryOnly bool
	// apiErr is the decoded error of an unsuccessful answer. If there is none, the
	// answer did not come from a node.
	apiErr *api.Error
}

// judge returns the verdict on an attempt. The error is nil only for succeeded.
func (a attempt) judge() (verdict, error) {
	if a.err != nil {
		return a.unlessSent(), a.err
	}
	if a.isSuccess() {
		return succeeded, nil
	}
	if e := a.answer.apiErr; e != nil {
		switch e.Code {
		case api.CodeNotPrimary, api.CodeUnavailable:
			if api.IsValueLost(e) {
				return refused, e
			}
			return again, e
		case api.CodeBadRequest, api.CodeNotFound, api.CodeConditionFailed, api.CodeTooLarge, api.CodeTimeout,
			api.CodeUnauthenticated, api.CodeForbidden, api.CodeConflict, api.CodeSnapshotGone:
			return refused, e
		default:
			return a.unlessSent(), a.ambiguous(e)
		}
	}
	err := fmt.Errorf("unexpected HTTP %d answer: is this the address of a kvnode?", a.answer.status)
	switch {
	case a.answer.status >= http.StatusInternalServerError:
		return a.unlessSent(), err
	case a.write && a.answer.status < http.StatusMultipleChoices:
		return unknown, err
	default:
		return refused, err
	}
}

// reason returns the detail "reason" of the error in the answer, if there is one.
func (a attempt) reason() string {
	if a.answer == nil || a.answer.apiErr == nil {
		return ""
	}
	return a.answer.apiErr.Details["reason"]
}

func (a attempt) isSuccess() bool {
	status := http.StatusOK
	if a.write && a.want != wantBody {
		status = http.StatusNoContent
	}
	return a.answer.status == status && (a.want != wantVersion || a.answer.version != "")
}

// unlessSent returns the verdict on a failure that does not prove whether the
// request was executed.
func (a attempt) unlessSent() verdict {
	if a.write && a.sent {
		return unknown
	}
	return again
}

// refusedUnseen reports whether the request was refused before the cluster looked up its ID.
// Such an answer says nothing about earlier attempts with the same ID.
func (a attempt) refusedUnseen() bool {
	e := a.answer.apiErr
	return e == nil || e == errNoRoute || e.Code == api.CodeUnauthenticated || e.Code == api.CodeForbidden || e.Code == api.CodeTimeout
}

// ambiguous removes the code from the error of a read, because the outcome of a
// read is never unknown.
func (a attempt) ambiguous(e *api.Error) error {
	if a.write {
		return e
	}
	return errors.New(e.Message)
}

// IsCertain reports whether err proves that the operation was not executed.
// It is false for nil, and for an error that did not come from a node.
func IsCertain(err error) bool {
	var e *api.Error
	return errors.As(err, &e) && e.Code != api.CodeOutcomeUnknown && e.Code.Status() != http.StatusInternalServerError
}
