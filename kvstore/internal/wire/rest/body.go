package rest

import (
	"errors"
	"io"
	"net/http"
	"os"

	"github.com/skshohagmiah/clusterkit/internal/base/body"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// MaxDrained is the amount of a too large body that the server reads and
// discards before it closes the connection.
const MaxDrained = 8 << 20

// ReadBody reads a body of at most limit bytes.
func ReadBody(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, error) {
	b, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if tooLarge := (*http.MaxBytesError)(nil); errors.As(err, &tooLarge) {
		return nil, api.Errorf(api.CodeTooLarge, "body: more than %d bytes: split the request, and send large values with PUT %sKEY", limit, api.PathKV)
	}
	return b, CutShort("body", err)
}

// CutShort returns the API error for a body that did not arrive completely, or
// nil if err is nil.
func CutShort(what string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*api.Error)):
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return api.Errorf(api.CodeTimeout, "%s: no more of the body arrived for %v; the request was not executed", what, body.Timeout)
	default:
		return api.Errorf(api.CodeBadRequest, "%s: the body ended early: %v", what, err)
	}
}
