package httpapi

import (
	"context"
	"net/http"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// RegisterHistory adds the route of [api.PathHistory].
func RegisterHistory(r *mux.Router, hour func(ctx context.Context, ofCluster bool) api.History) {
	sub := r.Path(api.PathHistory).Subrouter()
	sub.Use(limitTime)
	sub.Methods(http.MethodGet, http.MethodHead).HandlerFunc(checkParameters(func(w http.ResponseWriter, r *http.Request) {
		cluster := r.URL.Query().Get(api.QueryCluster)
		if r.URL.Query().Has(api.QueryCluster) && cluster != "true" && cluster != "false" {
			Fail(w, api.Errorf(api.CodeBadRequest, "query %s: %q is neither true nor false", api.QueryCluster, cluster))
			return
		}
		w.Header().Set("Cache-Control", "no-store")
		writeJSON(w, hour(r.Context(), cluster == "true"))
	}, api.QueryCluster))
	sub.NewRoute().HandlerFunc(notAllowed("GET, HEAD"))
}
