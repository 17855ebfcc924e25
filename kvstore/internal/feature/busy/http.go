package busy

import (
	"net/http"
	"net/url"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// Routes returns the route of [api.PathBusy].
func (s *Service) Routes() []rest.Route {
	return []rest.Route{{
		Path:    api.PathBusy,
		Methods: []rest.Method{rest.Get(s.getBusy, api.QueryLimit), rest.Head(s.getBusy, api.QueryLimit)},
		Timeout: rest.NodeTimeout,
	}}
}

func (s *Service) getBusy(w http.ResponseWriter, r *http.Request) {
	limit, err := limitOf(r.URL.Query())
	if err != nil {
		rest.Fail(w, err)
		return
	}
	busy, err := s.survey(r.Context(), access.From(r.Context()), limit)
	w.Header().Set("Cache-Control", "no-store")
	rest.Respond(w, busy, err)
}

func limitOf(query url.Values) (int, error) {
	if !query.Has(api.QueryLimit) {
		return api.DefaultBusyKeys, nil
	}
	return rest.Number(api.QueryLimit, query.Get(api.QueryLimit), 1, api.MaxBusyKeys)
}
