package httpapi

import (
	"context"
	"net/http"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Partitions reports which partitions accept writes. Its errors are of package api.
type Partitions interface {
	PartitionStates(ctx context.Context, noForward bool) (api.PartitionStates, error)
}

// RegisterPartitions adds the route of [api.PathPartitionStates].
func RegisterPartitions(r *mux.Router, p Partitions) {
	sub := r.Path(api.PathPartitionStates).Subrouter()
	sub.Use(limitTime)
	sub.Methods(http.MethodGet, http.MethodHead).HandlerFunc(checkParameters(func(w http.ResponseWriter, r *http.Request) {
		states, err := p.PartitionStates(r.Context(), noForward(r))
		respond(w, states, err)
	}))
	sub.NewRoute().HandlerFunc(notAllowed("GET, HEAD"))
}
