package migrations

import (
	"context"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// maxThrottleBytes limits the body of a throttle request.
const maxThrottleBytes = 4 << 10

// lister reports the copies of a node, and the progress of all. [Service] implements it.
type lister interface {
	MigrationsOf(ctx context.Context, node string) (api.Migrations, error)
	Progress(ctx context.Context) (api.Progress, error)
}

// throttler changes the throttle. [Service] implements it.
type throttler interface {
	Throttle(ctx context.Context, change api.Throttle) error
	ResetThrottle(ctx context.Context) error
}

// Routes returns the routes of [kvwire.PathMigrations].
func (s *Service) Routes() []rest.Route { return migrationRoutes{of: s, limits: s}.routes() }

func (m migrationRoutes) routes() []rest.Route {
	return []rest.Route{
		{
			Path:          kvwire.PathMigrations,
			Methods:       []rest.Method{rest.Get(m.list, kvwire.QueryNode), rest.Head(m.list, kvwire.QueryNode)},
			Timeout:       rest.NodeTimeout,
			WhileStarting: true,
		},
		{
			Path:    kvwire.PathProgress,
			Methods: []rest.Method{rest.Get(m.progress), rest.Head(m.progress)},
			Timeout: rest.NodeTimeout,
		},
		{
			Path:    kvwire.PathThrottle,
			Methods: []rest.Method{rest.Put(m.throttle).With(httpkit.Action), rest.Delete(m.reset).With(httpkit.Action)},
			Timeout: rest.NodeTimeout,
		},
	}
}

type migrationRoutes struct {
	of     lister
	limits throttler
}

func (m migrationRoutes) list(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	of, err := m.of.MigrationsOf(r.Context(), r.URL.Query().Get(kvwire.QueryNode))
	rest.Respond(w, of, err)
}

func (m migrationRoutes) progress(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	progress, err := m.of.Progress(r.Context())
	rest.Respond(w, progress, err)
}

func (m migrationRoutes) throttle(w http.ResponseWriter, r *http.Request) {
	body, err := rest.ReadBody(w, r, maxThrottleBytes)
	if err != nil {
		rest.Fail(w, err)
		return
	}
	change, err := DecodeThrottle(body)
	if err != nil {
		rest.Fail(w, api.Errorf(api.CodeBadRequest, "%v", err))
		return
	}
	rest.RespondEmpty(w, m.limits.Throttle(r.Context(), change))
}

func (m migrationRoutes) reset(w http.ResponseWriter, r *http.Request) {
	rest.RespondEmpty(w, m.limits.ResetThrottle(r.Context()))
}
