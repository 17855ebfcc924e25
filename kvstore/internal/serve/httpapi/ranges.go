package httpapi

import (
	"encoding/base64"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/keyrange"
)

// rangeParameters returns the query parameters that select keys, and some others.
func rangeParameters(others ...string) []string {
	return slices.Concat([]string{api.QueryPrefix, api.QueryStart, api.QueryEnd, api.QueryLimit, api.QueryCursor, api.QueryDatabase}, others,
		[]string{api.QueryPrefix + api.Base64Suffix, api.QueryStart + api.Base64Suffix, api.QueryEnd + api.Base64Suffix})
}

// RegisterRanges adds the routes that count and delete the keys in a range.
func RegisterRanges(r *mux.Router, store keyrange.Store) {
	oneMethod(r, api.PathCount, http.MethodGet, checkParameters(serveRange(func(r *http.Request, req keyrange.Range) (any, error) {
		return keyrange.Count(r.Context(), store, req)
	}), rangeParameters()...))
	oneMethod(r, api.PathKeys, http.MethodDelete, checkParameters(serveRange(func(r *http.Request, req keyrange.Range) (any, error) {
		query := r.URL.Query()
		dryRun, err := boolean(query, api.QueryDryRun, false)
		if err != nil {
			return nil, err
		}
		if err := checkDeletion(query, r.Header); err != nil {
			return nil, err
		}
		return keyrange.Delete(r.Context(), store, req, dryRun)
	}), rangeParameters(api.QueryDryRun)...))
}

// checkDeletion refuses a request that could delete more than its sender expects.
func checkDeletion(query url.Values, h http.Header) error {
	for name := range query {
		// An unset variable in a script must not widen the range.
		if name != api.QueryCursor && query.Get(name) == "" {
			return api.Errorf(api.CodeBadRequest, "query %s: it is empty, and nothing was deleted: give a prefix, or both start and end", name)
		}
	}
	for _, name := range []string{"If-Match", "If-None-Match", api.HeaderClient, api.HeaderSeq} {
		if len(h.Values(name)) > 0 {
			return api.Errorf(api.CodeBadRequest, "header %s: the deletion of a range has no conditions and no request ID, and nothing was deleted: leave the header out, or delete single keys", name)
		}
	}
	return nil
}

// serveRange returns a handler for work that takes as long as its range needs.
func serveRange(work func(*http.Request, keyrange.Range) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		req, err := rangeRequest(r.URL.Query(), math.MaxInt)
		if err != nil {
			Fail(w, err)
			return
		}
		out := http.NewResponseController(w)
		_ = out.SetWriteDeadline(time.Time{}) // it fails only if the connection is closed, which ends the work
		answer, err := work(r, req)
		_ = out.SetWriteDeadline(time.Now().Add(answerTimeout))
		respond(w, answer, err)
	}
}

// rangeRequest reads the [rangeParameters].
func rangeRequest(query url.Values, maxLimit int) (req keyrange.Range, err error) {
	req.Cursor = query.Get(api.QueryCursor)
	if req.Database, err = database(query); err != nil {
		return req, err
	}
	for name, key := range map[string]*[]byte{api.QueryPrefix: &req.Prefix, api.QueryStart: &req.Start, api.QueryEnd: &req.End} {
		if *key, err = keyParameter(query, name); err != nil {
			return req, err
		}
	}
	if query.Has(api.QueryLimit) {
		req.Limit, err = number(api.QueryLimit, query.Get(api.QueryLimit), 1, maxLimit)
	}
	return req, err
}

// standardBase64 converts the alphabet for URLs. A plus that was not percent-encoded arrives as
// a space.
var standardBase64 = strings.NewReplacer("-", "+", "_", "/", " ", "+")

// keyParameter returns a query parameter that may also be given in base64, or nil.
func keyParameter(query url.Values, name string) ([]byte, error) {
	encoded := name + api.Base64Suffix
	switch {
	case query.Has(name) && query.Has(encoded):
		return nil, api.Errorf(api.CodeBadRequest, "query %s and %s: use only one of them", name, encoded)
	case query.Has(name):
		return []byte(query.Get(name)), nil
	case query.Get(encoded) == "":
		return nil, nil
	}
	key, err := base64.RawStdEncoding.Strict().DecodeString(standardBase64.Replace(strings.TrimRight(query.Get(encoded), "=")))
	if err != nil || len(key) == 0 {
		return nil, api.Errorf(api.CodeBadRequest, "query %s: it is not base64: encode the bytes, or use %s", encoded, name)
	}
	return key, nil
}

// boolean parses a query parameter that is true or false.
func boolean(query url.Values, name string, ifAbsent bool) (bool, error) {
	switch value := query.Get(name); {
	case !query.Has(name):
		return ifAbsent, nil
	case value == "true", value == "false":
		return value == "true", nil
	default:
		return false, api.Errorf(api.CodeBadRequest, "query %s: %q is neither true nor false", name, value)
	}
}
