package httpapi

import (
	"io"
	"net/http"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// ResolveVersion refuses unknown API versions, and asks assumeLegacy about requests that name
// none. An error of assumeLegacy refuses only requests whose meaning depends on the version.
func ResolveVersion(routes *rest.Table, assumeLegacy func(*http.Request) (bool, error), next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		named := strings.Join(r.Header.Values(api.HeaderAPIVersion), ", ")
		if named == api.Version || named == rest.LegacyVersion {
			next.ServeHTTP(w, r)
			return
		}
		if named != "" {
			refuse(w, r, errVersion(named))
			return
		}
		legacy, err := assumeLegacy(r)
		if err != nil && ambiguous(routes, r) {
			refuse(w, r, err)
			return
		}
		if legacy && existedInLegacy(routes, r) {
			r = r.Clone(r.Context())
			r.Header.Set(api.HeaderAPIVersion, rest.LegacyVersion)
		}
		next.ServeHTTP(w, r)
	})
}

func errVersion(named string) error {
	return api.Errorf(api.CodeBadRequest, "header %s: this node does not know version %.20q: use %s, or upgrade the node",
		api.HeaderAPIVersion, named, api.Version)
}

// existedInLegacy reports whether version 0 had the request.
func existedInLegacy(routes *rest.Table, r *http.Request) bool {
	inLegacy := routes.Find(r).InLegacy
	return inLegacy != nil && inLegacy(r)
}

// ambiguous reports whether the versions disagree about the request or its response.
func ambiguous(routes *rest.Table, r *http.Request) bool {
	if strings.HasPrefix(r.URL.Path, api.PathKV) {
		setsExpiry := api.Op(r.URL.Query().Get(api.QueryOp)) == api.OpExpire && r.Header.Get(api.HeaderTTL) != ""
		if r.Method != http.MethodPost || setsExpiry {
			return false // there is no value in JSON
		}
	}
	return existedInLegacy(routes, r)
}

// refuse discards the body before it answers. A client that is still sending would otherwise
// see a broken connection, and report an unknown outcome.
func refuse(w http.ResponseWriter, r *http.Request, err error) {
	rest.LimitTime(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.CopyN(io.Discard, r.Body, rest.MaxDrained)
		rest.Fail(w, err)
	})).ServeHTTP(w, r)
}
