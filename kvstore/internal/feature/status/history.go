package status

import (
	"context"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// historyEndpoint returns a node's share of the history.
var historyEndpoint = route.Forwarding(peer.Endpoint[peer.None, HistoryShare]{
	Method: http.MethodGet,
	Path:   engine.Path + "history",
	Answer: peer.JSON[HistoryShare](),
})

// shares is the survey for the nodes' shares of the history.
func (s *Service) shares() peer.Survey[peer.None, HistoryShare] {
	share := func(context.Context, peer.None) (HistoryShare, error) { return s.history.Share(), nil }
	return peer.Survey[peer.None, HistoryShare]{Endpoint: historyEndpoint, Local: share}
}

// PeerRoutes adds the route on which other nodes ask for this node's share of the history.
func (s *Service) PeerRoutes(mux *http.ServeMux) { s.shares().Register(mux) }

// ClientRequests returns the number of requests that clients have sent to this node.
func (s *Service) ClientRequests() uint64 { return s.history.Requests() }

// History returns the last hour, with the requests to this node or to the whole cluster.
func (s *Service) History(ctx context.Context, ofCluster bool) api.History {
	c := s.core
	m := c.Cluster.Map()
	if !ofCluster || m == nil {
		return s.history.Hour()
	}
	var missing []string
	var answers []HistoryShare
	for _, share := range s.shares().Run(ctx, c.Surveyor(), m.Nodes, peer.None{}) {
		if share.Err != nil {
			missing = append(missing, share.Node.ID)
			continue
		}
		answers = append(answers, share.Answer)
		if share.Node.ID != c.ID {
			s.history.Learn(share.Node.ID, share.Answer)
		}
	}
	hour := s.history.ClusterHour()
	hour.Events = EventsOf(answers)
	hour.EventsSince = eventsSince(answers)
	hour.Cluster = true
	hour.Missing = missing
	return hour
}
