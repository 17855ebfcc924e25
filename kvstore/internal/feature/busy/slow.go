package busy

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// maxSlowReportBytes is more than the size of a report in which all keys and names need escapes.
const maxSlowReportBytes = 2 << 20

// slowReport is what a node tells the others. Its JSON must not change between releases.
type slowReport struct {
	Threshold      float64           `json:"threshold_seconds"`
	Requests       []api.SlowRequest `json:"requests"`
	BelowThreshold []api.SlowRequest `json:"below_threshold"`
}

var slowEndpoint = peer.Endpoint[peer.None, slowReport]{
	Method:         http.MethodGet,
	Path:           engine.Path + "slow",
	Answer:         peer.JSON[slowReport](),
	MaxAnswerBytes: maxSlowReportBytes,
}

// SlowRequests reports the latest slow requests of the whole cluster, on [kvwire.PathSlow]. Each node keeps those of
// its own clients: see package clients.
type SlowRequests struct {
	feature.Base

	core    *core.Core
	reports peer.Survey[peer.None, slowReport]
}

// NewSlowRequests returns the service of a node.
func NewSlowRequests(c *core.Core) *SlowRequests {
	s := &SlowRequests{core: c}
	s.reports = peer.Survey[peer.None, slowReport]{Endpoint: &slowEndpoint, Local: s.report}
	return s
}

func (s *SlowRequests) report(context.Context, peer.None) (slowReport, error) {
	r := slowReport{Threshold: s.core.Clients.Threshold().Seconds()}
	r.Requests, r.BelowThreshold = s.core.Clients.SlowRequests()
	return r, nil
}

// PeerRoutes adds the route on which other nodes ask for this node's report.
func (s *SlowRequests) PeerRoutes(mux *http.ServeMux) { s.reports.Register(mux) }

// Routes returns the route of [kvwire.PathSlow].
func (s *SlowRequests) Routes() []rest.Route {
	return []rest.Route{{
		Path:          kvwire.PathSlow,
		Methods:       []rest.Method{rest.Get(s.get, kvwire.QueryLimit, kvwire.QueryNode), rest.Head(s.get, kvwire.QueryLimit, kvwire.QueryNode)},
		Timeout:       rest.NodeTimeout,
		WhileStarting: true,
	}}
}

func (s *SlowRequests) get(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	limit, err := rest.Limit(query, kvwire.DefaultSlowRequests, kvwire.MaxSlowRequests)
	if err != nil {
		rest.Fail(w, err)
		return
	}
	m, err := s.nodesFor(query)
	if err != nil {
		rest.Fail(w, err)
		return
	}
	reports, missing := feature.ByNode(s.reports.Run(r.Context(), s.core.Surveyor(), m.Nodes, peer.None{}))
	list := mergeSlow(reports, viewerOf(access.From(r.Context())), limit)
	list.Missing = missing
	w.Header().Set("Cache-Control", "no-store")
	rest.WriteJSON(w, list)
}

// nodesFor returns a map with the nodes that a query selects.
func (s *SlowRequests) nodesFor(query url.Values) (*clusterkit.Map, error) {
	m, err := s.core.Map()
	if err != nil || !query.Has(kvwire.QueryNode) {
		return m, err
	}
	id := query.Get(kvwire.QueryNode)
	node := m.Node(id)
	if node == nil {
		return nil, api.Errorf(api.CodeNotFound, "query %s: there is no node %.100q: list them with kvctl node ls", kvwire.QueryNode, id)
	}
	return &clusterkit.Map{Nodes: []clusterkit.Node{*node}}, nil
}

// mergeSlow returns the newest and the slowest requests of some nodes that a viewer may see.
func mergeSlow(reports map[string]slowReport, v viewer, limit int) api.SlowRequests {
	list := api.SlowRequests{Thresholds: map[string]float64{}, Restricted: !v.seesSenders}
	for node, r := range reports {
		list.Thresholds[node] = r.Threshold
		list.Requests = append(list.Requests, v.visible(r.Requests)...)
		list.BelowThreshold = append(list.BelowThreshold, v.visible(r.BelowThreshold)...)
	}
	newestFirst := func(a, b api.SlowRequest) int { return b.Time.Compare(a.Time) }
	list.Slowest = first(list.Requests, limit, api.SlowestFirst)
	list.Requests = first(list.Requests, limit, newestFirst)
	list.BelowThreshold = first(list.BelowThreshold, limit, newestFirst)
	return list
}

// first sorts the requests, and returns a copy of at most limit of them.
func first(requests []api.SlowRequest, limit int, order func(a, b api.SlowRequest) int) []api.SlowRequest {
	slices.SortFunc(requests, order)
	return append([]api.SlowRequest{}, requests[:min(limit, len(requests))]...)
}
