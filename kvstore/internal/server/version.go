package server

import (
	"io"
	"net/http"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

var errVersion0 = api.Errorf(api.CodeBadRequest,
	"header %s: version 0 was removed: use %s, and send keys and values as text, or in the fields key_base64 and value_base64",
	kvwire.HeaderAPIVersion, api.Version)

// CheckVersion rejects requests for other API versions than [api.Version]. It calls checkUnversioned for a
// request that names no version, and has keys or values in JSON.
func CheckVersion(checkUnversioned func() error, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var err error
		switch named := strings.Join(r.Header.Values(kvwire.HeaderAPIVersion), ", "); named {
		case api.Version:
		case "":
			if hasKeysInJSON(r) {
				err = checkUnversioned()
			}
		case "0":
			err = errVersion0
		default:
			err = errVersion(named)
		}
		if err != nil {
			refuse(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func errVersion(named string) error {
	return api.Errorf(api.CodeBadRequest, "header %s: this node does not know version %.20q: use %s, or upgrade the node",
		kvwire.HeaderAPIVersion, named, api.Version)
}

// hasKeysInJSON reports whether a request is for a route whose JSON had keys and values as base64 in
// release 0.0.1.
func hasKeysInJSON(r *http.Request) bool {
	path := r.URL.Path
	if r.Method != http.MethodPost {
		return path == kvwire.PathScan
	}
	return path == kvwire.PathBatch || path == kvwire.PathMGet || strings.HasPrefix(path, kvwire.PathKV)
}

// refuse discards the body before it answers. A client that is still sending would otherwise
// see a broken connection, and report an unknown outcome.
func refuse(w http.ResponseWriter, r *http.Request, err error) {
	rest.LimitTime(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.CopyN(io.Discard, r.Body, rest.MaxDrained)
		rest.Fail(w, err)
	})).ServeHTTP(w, r)
}
