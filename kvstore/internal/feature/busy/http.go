package busy

import (
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// Routes returns the routes of [kvwire.PathBusy] and [kvwire.PathClients].
func (s *Service) Routes() []rest.Route {
	return []rest.Route{{
		Path:    kvwire.PathBusy,
		Methods: []rest.Method{rest.Get(s.getBusy, kvwire.QueryLimit), rest.Head(s.getBusy, kvwire.QueryLimit)},
		Timeout: rest.NodeTimeout,
	}, {
		Path:    kvwire.PathClients,
		Methods: []rest.Method{rest.Delete(s.deleteClients, kvwire.QueryAddress, kvwire.QueryUser, kvwire.QueryName)},
		Timeout: rest.NodeTimeout,
		Role:    api.RoleAdmin,
	}}
}

func (s *Service) getBusy(w http.ResponseWriter, r *http.Request) {
	limit, err := rest.Limit(r.URL.Query(), kvwire.DefaultBusyKeys, api.MaxBusyKeys)
	if err != nil {
		rest.Fail(w, err)
		return
	}
	busy, err := s.survey(r.Context(), access.From(r.Context()), limit)
	w.Header().Set("Cache-Control", "no-store")
	rest.Respond(w, busy, err)
}
