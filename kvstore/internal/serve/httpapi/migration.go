package httpapi

import (
	"context"
	"net/http"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/migrations"
)

// maxThrottleBytes limits the body of a throttle request.
const maxThrottleBytes = 4 << 10

// Migrations reports the copies that a node receives and sends. [migrations.Service] implements it.
type Migrations interface {
	MigrationsOf(ctx context.Context, node string) (api.Migrations, error)
}

// Throttler changes the throttle. [migrations.Service] implements it.
type Throttler interface {
	Throttle(ctx context.Context, change api.Throttle) error
	ResetThrottle(ctx context.Context) error
}

// RegisterMigrations adds the routes of [api.PathMigrations].
func RegisterMigrations(r *mux.Router, of Migrations, limits Throttler) {
	m := migrationRoutes{of, limits}
	list := r.Path(api.PathMigrations).Subrouter()
	list.Use(limitTime)
	list.Methods(http.MethodGet, http.MethodHead).HandlerFunc(checkParameters(m.list, api.QueryNode))
	list.NewRoute().HandlerFunc(notAllowed("GET, HEAD"))
	throttle := r.Path(api.PathThrottle).Subrouter()
	throttle.Use(limitTime)
	throttle.Methods(http.MethodPut).HandlerFunc(checkParameters(m.throttle))
	throttle.Methods(http.MethodDelete).HandlerFunc(checkParameters(m.reset))
	throttle.NewRoute().HandlerFunc(notAllowed("PUT, DELETE"))
}

type migrationRoutes struct {
	of     Migrations
	limits Throttler
}

func (m migrationRoutes) list(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	of, err := m.of.MigrationsOf(r.Context(), r.URL.Query().Get(api.QueryNode))
	respond(w, of, err)
}

func (m migrationRoutes) throttle(w http.ResponseWriter, r *http.Request) {
	body, err := readBody(w, r, maxThrottleBytes)
	if err != nil {
		Fail(w, err)
		return
	}
	change, err := migrations.DecodeThrottle(body)
	if err != nil {
		Fail(w, api.Errorf(api.CodeBadRequest, "%v", err))
		return
	}
	answerEmpty(w, m.limits.Throttle(r.Context(), change))
}

func (m migrationRoutes) reset(w http.ResponseWriter, r *http.Request) {
	answerEmpty(w, m.limits.ResetThrottle(r.Context()))
}

// answerEmpty writes the error, or status 204 if err is nil.
func answerEmpty(w http.ResponseWriter, err error) {
	if err != nil {
		Fail(w, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}
