package status

import (
	"cmp"
	"context"
	"net/http"
	"net/url"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// Routes returns the routes for operators. Those that tell what is wrong answer on a starting node too.
func (s *Service) Routes() []rest.Route {
	historyParameters := []string{kvwire.QueryCluster, kvwire.QueryByNode}
	return []rest.Route{
		{
			Path:          kvwire.PathPartitionStates,
			Methods:       []rest.Method{rest.Get(s.getPartitionStates), rest.Head(s.getPartitionStates)},
			Timeout:       rest.NodeTimeout,
			WhileStarting: true,
		},
		{
			Path:          kvwire.PathHistory,
			Methods:       []rest.Method{rest.Get(s.getHistory, historyParameters...), rest.Head(s.getHistory, historyParameters...)},
			Timeout:       rest.NodeTimeout,
			WhileStarting: true,
		},
		verifyRoute(s),
		s.acceptLossRoute(),
	}
}

func (s *Service) getPartitionStates(w http.ResponseWriter, r *http.Request) {
	states, err := s.states(r.Context(), rest.NoForward(r), access.From(r.Context()).CheckPrefix)
	rest.Respond(w, states, err)
}

func (s *Service) getHistory(w http.ResponseWriter, r *http.Request) {
	ofCluster, byNode, err := historyRequest(r.URL.Query())
	if err != nil {
		rest.Fail(w, err)
		return
	}
	hour := s.History(r.Context(), ofCluster)
	if byNode {
		hour.Nodes = s.history.SamplesByNode()
	}
	w.Header().Set("Cache-Control", "no-store")
	rest.WriteJSON(w, hour)
}

// historyRequest reads the query of a request for the history.
func historyRequest(query url.Values) (ofCluster, byNode bool, err error) {
	ofCluster, badCluster := rest.Boolean(query, kvwire.QueryCluster, false)
	byNode, badByNode := rest.Boolean(query, kvwire.QueryByNode, false)
	err = cmp.Or(badCluster, badByNode)
	if err == nil && byNode && !ofCluster {
		err = api.Errorf(api.CodeBadRequest, "query %s divides the history of the cluster: add %s=true", kvwire.QueryByNode, kvwire.QueryCluster)
	}
	return ofCluster, byNode, err
}

// verifier compares the copies of a partition, which may take minutes. Its
// errors are of package api.
type verifier interface {
	Verify(ctx context.Context, partition string, noForward bool) (api.Verification, error)
}

func verifyRoute(v verifier) rest.Route {
	verify := func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			rest.Fail(w, api.Errorf(api.CodeBadRequest, "body: a verify request must not have one"))
			return
		}
		r = httpkit.KeepMoving(w, r)
		verdict, err := v.Verify(r.Context(), rest.PathValue(r, "id"), rest.NoForward(r))
		verdict.Damaged = readableBy(access.From(r.Context()), verdict.Damaged)
		rest.Respond(w, verdict, err)
	}
	return rest.Route{
		Path:    kvwire.PathPartitions + "{id}" + api.Verify,
		Methods: []rest.Method{rest.Post(verify).With(httpkit.Action | httpkit.Bodyless)},
		Timeout: rest.NoTimeout,
		Lasts:   func(r *http.Request) bool { return !httpkit.IsRead(r) },
	}
}
