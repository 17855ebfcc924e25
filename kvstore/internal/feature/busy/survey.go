package busy

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// maxReportBytes is more than the size of a report with the highest number of partitions.
const maxReportBytes = 4 << 20

// reportEndpoint returns the report of a node.
var reportEndpoint = peer.Endpoint[peer.None, report]{
	Method:         http.MethodGet,
	Path:           engine.Path + "busy",
	Answer:         peer.JSON[report](),
	MaxAnswerBytes: maxReportBytes,
}

// PeerRoutes adds the routes on which other nodes ask for this node's report, and have it close connections.
func (s *Service) PeerRoutes(mux *http.ServeMux) {
	s.reports.Register(mux)
	s.kills.Register(mux)
}

// report returns the report of this node.
func (s *Service) report(context.Context, peer.None) (report, error) {
	r := s.window.report()
	usage, length := s.window.usage()
	r.Clients = reportClients(s.core.Clients.MergeClosed(usage), length)
	return r, nil
}

// survey returns the rates of the whole cluster, with at most limit keys and clients that the user may see.
func (s *Service) survey(ctx context.Context, session *access.Session, limit int) (api.Busy, error) {
	m, err := s.core.Map()
	if err != nil {
		return api.Busy{}, err
	}
	reports, missing := feature.ByNode(s.reports.Run(ctx, s.core.Surveyor(), m.Nodes, peer.None{}))
	user := session.User()
	return api.Busy{
		Seconds:    windowSeconds,
		Partitions: sumPartitions(m, reports),
		Keys:       sumKeys(m, reports, session, limit),
		Clients:    rankClients(reports, user, limit),
		Restricted: !user.Role.Includes(api.RoleAdmin),
		Missing:    missing,
	}, nil
}

// sumPartitions returns all partitions, the busiest first. reports are by node.
func sumPartitions(m *clusterkit.Map, reports map[string]report) []api.BusyPartition {
	partitions := make([]api.BusyPartition, len(m.Partitions))
	for i := range m.Partitions {
		p := &m.Partitions[i]
		_, reported := reports[p.Primary]
		partitions[i] = api.BusyPartition{Partition: p.ID, Primary: p.Primary, Unknown: !reported}
		for _, r := range reports {
			partitions[i].Rates = partitions[i].Plus(r.Partitions[i])
		}
	}
	slices.SortStableFunc(partitions, func(a, b api.BusyPartition) int { return cmp.Compare(b.Total(), a.Total()) })
	return partitions
}

// sumKeys returns the busiest keys that the rights cover. A truncated name is longer than any prefix
// of a user, so it has the rights of the whole key.
func sumKeys(m *clusterkit.Map, reports map[string]report, rights rest.Permissions, limit int) []api.BusyKey {
	rates := map[keyID]api.Rates{}
	for _, r := range reports {
		for _, key := range r.Keys {
			rates[key.id()] = rates[key.id()].Plus(key.Rates)
		}
	}
	busiestFirst := slices.SortedFunc(maps.Keys(rates), func(a, b keyID) int {
		return cmp.Or(cmp.Compare(rates[b].Total(), rates[a].Total()), a.compare(b))
	})

	keys := []api.BusyKey{}
	for _, id := range busiestFirst {
		if len(keys) == limit {
			break
		}
		if rights.CheckPrefix(api.RoleReadOnly, id.database, []byte(id.name)) != nil {
			continue
		}
		keys = append(keys, api.BusyKey{
			Key:       []byte(id.name),
			Truncated: id.truncated,
			Database:  id.database,
			Partition: m.Partitions[id.partition].ID,
			Rates:     rates[id],
		})
	}
	return keys
}
