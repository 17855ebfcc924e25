package overhttp

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// Routes returns the route of [kvwire.PathElements].
func (s *Elements) Routes() []rest.Route {
	return []rest.Route{{
		Path:    kvwire.PathElements,
		Subtree: true,
		Methods: []rest.Method{rest.Get(s.getPage, kvwire.QueryCursor, kvwire.QueryLimit, kvwire.QueryDatabase)},
	}}
}

func (s *Elements) getPage(w http.ResponseWriter, r *http.Request) {
	page, err := s.requestedPage(r)
	rest.Respond(w, page, err)
}

func (s *Elements) requestedPage(r *http.Request) (api.ElementPage, error) {
	key, err := url.PathUnescape(strings.TrimPrefix(r.URL.EscapedPath(), kvwire.PathElements))
	if err != nil {
		return api.ElementPage{}, api.Errorf(api.CodeBadRequest, "key: %v; percent-encode the key", err)
	}
	client, err := access.ClientOf(r)
	if err != nil {
		return api.ElementPage{}, err
	}
	query := r.URL.Query()
	limit, err := limitOf(query)
	if err != nil {
		return api.ElementPage{}, err
	}
	if query.Get(kvwire.QueryCursor) == "" {
		return s.firstPage(r.Context(), client, []byte(key), limit)
	}
	at, err := parseCursor(query.Get(kvwire.QueryCursor))
	if err != nil {
		return api.ElementPage{}, err
	}
	return s.page(r.Context(), client, []byte(key), at, limit)
}

func limitOf(query url.Values) (int, error) {
	if !query.Has(kvwire.QueryLimit) {
		return kvwire.DefaultElements, nil
	}
	return rest.Number(kvwire.QueryLimit, query.Get(kvwire.QueryLimit), 1, api.MaxElements)
}
