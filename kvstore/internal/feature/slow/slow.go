// Package slow reports the latest slow requests of the whole cluster. Each node keeps those of its own clients:
// see package clients. The node that a user asks merges the lists, and removes what the user may not see.
package slow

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

// maxReportBytes is more than the size of a report in which all keys and names need escapes.
const maxReportBytes = 2 << 20

// report is what a node tells the others. Its JSON must not change between releases.
type report struct {
	Threshold      float64           `json:"threshold_seconds"`
	Requests       []api.SlowRequest `json:"requests"`
	BelowThreshold []api.SlowRequest `json:"below_threshold"`
}

var reportEndpoint = peer.Endpoint[peer.None, report]{
	Method:         http.MethodGet,
	Path:           engine.Path + "slow",
	Answer:         peer.JSON[report](),
	MaxAnswerBytes: maxReportBytes,
}

// Service serves [kvwire.PathSlow].
type Service struct {
	feature.Base

	core    *core.Core
	reports peer.Survey[peer.None, report]
}

// New returns the service of a node.
func New(c *core.Core) *Service {
	s := &Service{core: c}
	s.reports = peer.Survey[peer.None, report]{Endpoint: &reportEndpoint, Local: s.report}
	return s
}

func (s *Service) report(context.Context, peer.None) (report, error) {
	r := report{Threshold: s.core.Clients.Threshold().Seconds()}
	r.Requests, r.BelowThreshold = s.core.Clients.SlowRequests()
	return r, nil
}

// PeerRoutes adds the route on which other nodes ask for this node's report.
func (s *Service) PeerRoutes(mux *http.ServeMux) { s.reports.Register(mux) }

// Routes returns the route of [kvwire.PathSlow].
func (s *Service) Routes() []rest.Route {
	return []rest.Route{{
		Path:          kvwire.PathSlow,
		Methods:       []rest.Method{rest.Get(s.get, kvwire.QueryLimit, kvwire.QueryNode), rest.Head(s.get, kvwire.QueryLimit, kvwire.QueryNode)},
		Timeout:       rest.NodeTimeout,
		WhileStarting: true,
	}}
}

func (s *Service) get(w http.ResponseWriter, r *http.Request) {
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
	list := merge(reports, viewerOf(access.From(r.Context())), limit)
	list.Missing = missing
	w.Header().Set("Cache-Control", "no-store")
	rest.WriteJSON(w, list)
}

// nodesFor returns a map with the nodes that a query selects.
func (s *Service) nodesFor(query url.Values) (*clusterkit.Map, error) {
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

// merge returns the newest requests of some nodes that a viewer may see.
func merge(reports map[string]report, v viewer, limit int) api.SlowRequests {
	list := api.SlowRequests{Thresholds: map[string]float64{}, Restricted: !v.seesSenders}
	for node, r := range reports {
		list.Thresholds[node] = r.Threshold
		list.Requests = append(list.Requests, v.visible(r.Requests)...)
		list.BelowThreshold = append(list.BelowThreshold, v.visible(r.BelowThreshold)...)
	}
	list.Requests = newest(list.Requests, limit)
	list.BelowThreshold = newest(list.BelowThreshold, limit)
	return list
}

func newest(requests []api.SlowRequest, limit int) []api.SlowRequest {
	slices.SortFunc(requests, func(a, b api.SlowRequest) int { return b.Time.Compare(a.Time) })
	return append([]api.SlowRequest{}, requests[:min(limit, len(requests))]...)
}
