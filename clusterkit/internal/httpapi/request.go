package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// MaxBody limits the body of a request. It is slightly larger than the JSON of the
// largest metadata value or of a list of all partitions.
const MaxBody = 512 << 10

// ReadJSON decodes the body of a request. Unknown fields are refused, so that
// misspelled ones are noticed. example shows a valid body in the error.
func ReadJSON(w *Responder, r *http.Request, example string, into any) error {
	body, err := ReadBody(w, r)
	if err != nil {
		return err
	}
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.DisallowUnknownFields()
	if err = httpkit.CheckJSON(body); err == nil {
		err = dec.Decode(into)
	}
	if err == nil && dec.More() {
		err = errors.New("there is more data after the JSON value")
	}
	if err == nil && !utf8.Valid(body) { // the decoder has replaced the invalid bytes
		err = errors.New("it is not valid UTF-8")
	}
	if err != nil {
		return fmt.Errorf("%w: the body: %s: send %s", fault.ErrBadRequest, explain(err), example)
	}
	return nil
}

// ReadOptionalJSON is like ReadJSON, but does not change the value if the body is
// empty.
func ReadOptionalJSON(w *Responder, r *http.Request, example string, into any) error {
	if r.ContentLength == 0 {
		return nil
	}
	return ReadJSON(w, r, example, into)
}

// ReadBody reads the body up to its size limit.
func ReadBody(w *Responder, r *http.Request) ([]byte, error) {
	tooLarge := Error{fault.CodeTooLarge, fmt.Sprintf("the body has more than %d bytes", MaxBody)}
	if r.ContentLength > MaxBody {
		return nil, tooLarge
	}
	data, err := io.ReadAll(http.MaxBytesReader(w.ResponseWriter, r.Body, MaxBody))
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		return nil, tooLarge
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, Error{fault.CodeTimeout, fmt.Sprintf("the body stopped arriving for %v: nothing was changed", httpkit.BodyTimeout)}
	case err != nil:
		return nil, fmt.Errorf("%w: the body ended early: %w", fault.ErrBadRequest, err)
	default:
		return data, nil
	}
}

// explain says in the caller's terms why JSON was not accepted.
func explain(err error) string {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
		return fmt.Sprintf("field %q cannot be a %s", wrong.Field, wrong.Value)
	}
	if errors.Is(err, io.EOF) {
		return "it is empty"
	}
	return strings.TrimPrefix(err.Error(), "json: ")
}

// Missing is the error of a field that has to be there.
func Missing(field, example string) error {
	return fmt.Errorf("%w: field %q is missing: send %s", fault.ErrBadRequest, field, example)
}

// Duration returns a parameter between 0 and most, the default if it is not
// there.
func Duration(r *http.Request, name string, otherwise, most time.Duration) (time.Duration, error) {
	value := r.URL.Query().Get(name)
	if value == "" {
		return otherwise, nil
	}
	d, err := time.ParseDuration(value)
	if err != nil || d < 0 || d > most {
		return 0, fmt.Errorf("%w: the parameter %s is %q: use 0s to %s", fault.ErrBadRequest, name, value, most)
	}
	return d, nil
}

// PathVar returns what stands in the path in that place.
func PathVar(r *http.Request, name string) string {
	// The router matches the path as it was sent.
	encoded := mux.Vars(r)[name]
	if value, err := url.PathUnescape(encoded); err == nil {
		return value
	}
	return encoded
}
