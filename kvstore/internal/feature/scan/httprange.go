package scan

import (
	"cmp"
	"encoding/base64"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// rangeParameters returns the query parameters that select keys, and some others.
func rangeParameters(others ...string) []string {
	plain := []string{kvwire.QueryPrefix, kvwire.QueryStart, kvwire.QueryEnd, kvwire.QueryLimit, kvwire.QueryCursor, kvwire.QueryDatabase}
	encoded := []string{kvwire.QueryPrefix + kvwire.Base64Suffix, kvwire.QueryStart + kvwire.Base64Suffix, kvwire.QueryEnd + kvwire.Base64Suffix}
	return slices.Concat(plain, others, encoded)
}

func (sc *Scanner) getCount(r *http.Request, keys Range) (any, error) {
	return sc.CountRange(r.Context(), keys)
}

func (sc *Scanner) deleteKeys(r *http.Request, keys Range) (any, error) {
	query := r.URL.Query()
	dryRun, err := rest.Boolean(query, kvwire.QueryDryRun, false)
	if err != nil {
		return nil, err
	}
	if err := checkDeletion(query); err != nil {
		return nil, err
	}
	return sc.DeleteRange(r.Context(), keys, dryRun)
}

// checkDeletion refuses a request that could delete more than its sender expects.
func checkDeletion(query url.Values) error {
	for name := range query {
		// An unset variable in a script must not widen the range.
		if name != kvwire.QueryCursor && query.Get(name) == "" {
			return api.Errorf(api.CodeBadRequest, "query %s is empty, and nothing was deleted: give a prefix, or both start and end", name)
		}
	}
	return nil
}

// serveRange returns a handler for work that takes as long as its range needs.
func serveRange(work func(*http.Request, Range) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		keyRange, err := rangeRequest(r.URL.Query(), math.MaxInt)
		if err != nil {
			rest.Fail(w, err)
			return
		}
		keyRange.Permissions = access.From(r.Context())
		_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // it fails only if the connection is closed, which ends the work
		answer, err := work(r, keyRange)
		_ = httpkit.RenewDeadline(w, 0)
		rest.Respond(w, answer, err)
	}
}

// rangeRequest reads the [rangeParameters].
func rangeRequest(query url.Values, maxLimit int) (Range, error) {
	db, badDatabase := rest.Database(query)
	prefix, badPrefix := keyParameter(query, kvwire.QueryPrefix)
	start, badStart := keyParameter(query, kvwire.QueryStart)
	end, badEnd := keyParameter(query, kvwire.QueryEnd)
	err := cmp.Or(badDatabase, badPrefix, badStart, badEnd)
	if err != nil {
		return Range{}, err
	}
	keys := Range{
		Prefix:   prefix,
		Start:    start,
		End:      end,
		Database: db,
		Cursor:   query.Get(kvwire.QueryCursor),
	}
	if query.Has(kvwire.QueryLimit) {
		keys.Limit, err = rest.Number(kvwire.QueryLimit, query.Get(kvwire.QueryLimit), 1, maxLimit)
	}
	return keys, err
}

// standardBase64 converts the alphabet for URLs. A plus that was not percent-encoded arrives as
// a space.
var standardBase64 = strings.NewReplacer("-", "+", "_", "/", " ", "+")

// keyParameter returns a query parameter that may also be given in base64, or nil.
func keyParameter(query url.Values, name string) ([]byte, error) {
	encoded := name + kvwire.Base64Suffix
	switch {
	case query.Has(name) && query.Has(encoded):
		return nil, api.Errorf(api.CodeBadRequest, "query %s and %s: use only one of them", name, encoded)
	case query.Has(name):
		return []byte(query.Get(name)), nil
	case query.Get(encoded) == "":
		return nil, nil
	}
	unpadded := strings.TrimRight(query.Get(encoded), "=")
	key, err := base64.RawStdEncoding.Strict().DecodeString(standardBase64.Replace(unpadded))
	if err != nil || len(key) == 0 {
		return nil, api.Errorf(api.CodeBadRequest, "query %s is not base64: encode the bytes, or use %s", encoded, name)
	}
	return key, nil
}
