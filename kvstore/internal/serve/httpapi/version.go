package httpapi

import (
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
)

// legacyVersion is the API of release d6d9e75.
const legacyVersion = "0"

// ResolveVersion refuses unknown API versions, and asks assumeLegacy about requests that name
// none. An error of assumeLegacy refuses only requests whose meaning depends on the version.
func ResolveVersion(assumeLegacy func(*http.Request) (bool, error), next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch named := strings.Join(r.Header.Values(api.HeaderAPIVersion), ", "); named {
		case api.Version, legacyVersion:
		case "":
			legacy, err := assumeLegacy(r)
			if err != nil && ambiguous(r) {
				refuse(w, r, err)
				return
			}
			if legacy && existedInLegacy(r) {
				r = r.Clone(r.Context())
				r.Header.Set(api.HeaderAPIVersion, legacyVersion)
			}
		default:
			refuse(w, r, api.Errorf(api.CodeBadRequest, "header %s: this node does not know version %.20q: use %s, or upgrade the node", api.HeaderAPIVersion, named, api.Version))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isLegacy reports whether a request has version 0, after [ResolveVersion].
func isLegacy(r *http.Request) bool { return r.Header.Get(api.HeaderAPIVersion) == legacyVersion }

// existedInLegacy reports whether the request is one for keys that version 0 had. It looks at
// no body, so that the version of a client does not change with its data.
func existedInLegacy(r *http.Request) bool {
	switch path, query := r.URL.Path, r.URL.Query(); path {
	case api.PathBatch, api.PathMGet:
		return r.Method == http.MethodPost
	case api.PathScan:
		later := []string{api.QueryStream, api.QueryValues, api.QuerySorted, api.QueryReverse, api.QueryStart, api.QueryEnd}
		for name := range query {
			if slices.Contains(later, name) || strings.HasSuffix(name, api.Base64Suffix) {
				return false
			}
		}
		return r.Method == http.MethodGet && !scan.IsSorted(query.Get(api.QueryCursor))
	default:
		return strings.HasPrefix(path, api.PathKV) && !query.Has(api.QueryTTL) && api.Op(query.Get(api.QueryOp)) != api.OpCheck
	}
}

// ambiguous reports whether the versions disagree about the request or its response.
func ambiguous(r *http.Request) bool {
	if strings.HasPrefix(r.URL.Path, api.PathKV) {
		setsExpiry := api.Op(r.URL.Query().Get(api.QueryOp)) == api.OpExpire && r.Header.Get(api.HeaderTTL) != ""
		if r.Method != http.MethodPost || setsExpiry {
			return false // there is no value in JSON
		}
	}
	return existedInLegacy(r)
}

// refuse discards the body before it answers. A client that is still sending would otherwise
// see a broken connection, and report an unknown outcome.
func refuse(w http.ResponseWriter, r *http.Request, err error) {
	limitTime(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.CopyN(io.Discard, r.Body, maxDrained)
		Fail(w, err)
	})).ServeHTTP(w, r)
}
