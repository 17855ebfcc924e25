package access

import (
	"net/http"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// ClientOf returns the sender of an HTTP request for keys: its rights, its database, and whether the
// request may be forwarded. The router checks the rights when it executes the request, which is after
// the body has arrived. A route that allows other databases than 0 declares the parameter
// [api.QueryDatabase].
func ClientOf(r *http.Request) (route.Client, error) {
	client := route.Client{NoForward: rest.NoForward(r), Rights: From(r.Context())}
	if r.URL.RawQuery == "" {
		return client, nil
	}
	var err error
	client.Database, err = rest.Database(r.URL.Query())
	return client, err
}
