package objects

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/objects/internal/codec"
)

// The errors of calls. Use [errors.Is]. After all but ErrOutcomeUnknown, the call has had no effect.
var (
	// ErrRefused is returned if the method has returned an error or has panicked.
	ErrRefused = errors.New("the method has refused the call")
	// ErrNotFound is returned by [Type.Get] for an object that does not exist.
	ErrNotFound error = api.ErrNotFound
	// ErrInvalid is returned for a wrong definition or ID, and for a value that JSON cannot express.
	ErrInvalid error = api.ErrBadRequest
	// ErrTooLarge is returned for an ID, a value, an argument or a result that is too long.
	ErrTooLarge error = api.ErrTooLarge
	// ErrIncompatible is returned if the program on the primary lacks the method, or would lose a part
	// of the argument or of the object. That happens during a deploy, and after a field was removed.
	ErrIncompatible error = &api.Error{Code: api.CodeConflict, Message: "the version of the program does not fit"}
	// ErrUnavailable is returned if the call could not be completed in time. A later one may succeed.
	ErrUnavailable error = api.ErrUnavailable
	// ErrOutcomeUnknown is returned if the call may have taken effect, or may still do so. Only
	// [Func.CallOnce] can be repeated safely then.
	ErrOutcomeUnknown error = api.ErrOutcomeUnknown
)

const fixVersions = "upgrade that node or, if the field was removed on purpose, keep it in the type until no object or timer has it"

func incompatible(format string, args ...any) error {
	return api.Errorf(api.CodeConflict, format, args...)
}

func errUnreadable(key string, cause error) error {
	return incompatible("the value of %s does not fit its type: %v; run the version that has written it, or convert it with objects.Migrate", key, cause)
}

func errCollection(key string) error {
	return incompatible("the key %s holds a collection, not an object: delete that key, or use another ID", key)
}

func errUnencodable(what string, cause error) error {
	return api.Errorf(api.CodeBadRequest, "%s cannot be stored: %v; JSON needs text in UTF-8, finite numbers, years up to 9999 and no cycles", what, cause)
}

// refusal is the error of a method, in a form that reaches other nodes. It knows the errors that
// were wrapped by their types and texts, so applications need not register them.
type refusal struct {
	Text  string
	Marks []uint64
}

const (
	maxRefusalText = 4 << 10
	maxMarks       = 1024
)

func refuse(err error) *refusal {
	text := err.Error()
	r := &refusal{Text: strings.ToValidUTF8(text[:min(len(text), maxRefusalText)], "\uFFFD")}
	for _, common := range []error{fs.ErrNotExist, fs.ErrExist, fs.ErrPermission, context.Canceled, context.DeadlineExceeded, ErrNotFound} {
		if errors.Is(err, common) { // often through a method Is, which cannot reach the caller
			r.Marks = append(r.Marks, mark(common))
		}
	}
	r.add(err)
	return r
}

func (r *refusal) add(err error) {
	if err == nil || len(r.Marks) == maxMarks {
		return
	}
	r.Marks = append(r.Marks, mark(err))
	switch wrapper := err.(type) { //nolint:errorlint // it visits each error itself
	case interface{ Unwrap() error }:
		r.add(wrapper.Unwrap())
	case interface{ Unwrap() []error }:
		for _, err := range wrapper.Unwrap() {
			r.add(err)
		}
	}
}

func mark(err error) uint64 { return xxhash.Sum64String(fmt.Sprintf("%T %v", err, err)) }

func (r *refusal) Error() string { return r.Text }

func (r *refusal) Is(target error) bool {
	// These would say something about the call that is not true.
	ofTheCall := slices.Contains([]error{ErrUnavailable, ErrOutcomeUnknown, ErrIncompatible}, target)
	return target == ErrRefused || !ofTheCall && slices.Contains(r.Marks, mark(target))
}

// An answer is one of these bytes, and then JSON.
const (
	answerResult  = 'r'
	answerRefusal = 'e'
)

func (r *refusal) answer() []byte {
	data, _ := codec.Encode(r) // its text is valid UTF-8
	return append([]byte{answerRefusal}, data...)
}

// readAnswer returns the JSON of the result, or the refusal.
func readAnswer(answer []byte) ([]byte, error) {
	if len(answer) > 0 && answer[0] == answerResult {
		return answer[1:], nil
	}
	r, err := codec.Decode[refusal](answer[min(1, len(answer)):])
	if err != nil {
		return nil, api.Errorf(api.CodeOutcomeUnknown, "the answer of the primary cannot be read: %v", err)
	}
	return nil, &r
}

// WriteHTTP writes the outcome of a call as a response: the result as JSON or, if err is not nil, its
// text. The status is 409 for [ErrRefused], 404, 400 or 413 for a wrong request, 503 if a later call
// may succeed, and 504 for [ErrOutcomeUnknown].
func WriteHTTP[R any](w http.ResponseWriter, result R, err error) {
	var body []byte
	if err == nil {
		body, err = codec.Encode(&result)
	}
	e, ours := errors.AsType[*api.Error](err)
	switch {
	case err == nil:
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		_, _ = w.Write(append(body, '\n')) // it fails only if the client has disconnected
	case errors.Is(err, ErrRefused):
		http.Error(w, err.Error(), http.StatusConflict)
	case errors.Is(err, ErrIncompatible):
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case ours:
		http.Error(w, err.Error(), e.Code.Status())
	default:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}
