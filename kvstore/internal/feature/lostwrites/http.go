package lostwrites

import (
	"cmp"
	"math"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// Routes returns the routes below [kvwire.PathQuarantine].
func (s *Service) Routes() []rest.Route {
	const replicaPath = kvwire.PathQuarantine + "/{id}"
	return []rest.Route{
		{
			Path:    kvwire.PathQuarantine,
			Methods: []rest.Method{rest.Get(s.getList)},
		},
		{
			Path:    replicaPath + kvwire.QuarantineItems,
			Methods: []rest.Method{rest.Get(s.getItems, kvwire.QueryCursor, kvwire.QueryChanged)},
			Role:    api.RoleAdmin,
			AllKeys: true,
		},
		{
			Path:    replicaPath + kvwire.QuarantineDismiss,
			Methods: []rest.Method{rest.Post(s.postDismiss).With(httpkit.Idempotent | httpkit.Bodyless)},
			Role:    api.RoleAdmin,
			AllKeys: true,
		},
	}
}

func (s *Service) getList(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	all, err := s.list(r.Context())
	rest.Respond(w, all, err)
}

func (s *Service) getItems(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	cursor, badCursor := rest.Number(kvwire.QueryCursor, cmp.Or(query.Get(kvwire.QueryCursor), "0"), 0, math.MaxInt)
	changed, badChanged := rest.Boolean(query, kvwire.QueryChanged, false)
	if err := cmp.Or(badCursor, badChanged); err != nil {
		rest.Fail(w, err)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	page, err := s.page(r.Context(), pageRequest{ID: rest.PathValue(r, "id"), Cursor: int64(cursor), Changed: changed})
	rest.Respond(w, page, err)
}

func (s *Service) postDismiss(w http.ResponseWriter, r *http.Request) {
	rest.RespondEmpty(w, s.dismiss(r.Context(), rest.PathValue(r, "id")))
}
