package httpapi

import (
	"net/http"
	"net/url"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
)

// database returns the database that a query names, or 0.
func database(query url.Values) (int, error) {
	if !query.Has(api.QueryDatabase) {
		return 0, nil
	}
	return number(api.QueryDatabase, query.Get(api.QueryDatabase), 0, api.Databases-1)
}

// storeRequest returns the database and the routing of a request for keys.
func storeRequest(r *http.Request) (req route.Client, err error) {
	if req.NoForward = noForward(r); r.URL.RawQuery != "" {
		req.Database, err = database(r.URL.Query())
	}
	return req, err
}
