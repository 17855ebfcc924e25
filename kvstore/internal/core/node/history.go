package node

import (
	"context"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status/history"
)

// ClientRequests returns the number of requests that clients have sent to this node.
func (rt *Router) ClientRequests() uint64 { return rt.node.history.Requests() }

// History returns the last hour, with the requests to this node or to the whole cluster.
func (rt *Router) History(ctx context.Context, ofCluster bool) api.History {
	recorder, m := &rt.node.history, rt.node.Map()
	if !ofCluster || m == nil {
		return recorder.Hour()
	}
	shares := askNodes(ctx, rt, m, func(ctx context.Context, n *clusterkit.Node) (share *history.Share) {
		if n.ID == rt.node.id || rt.forward.getJSON(ctx, n.IP, history.Path, &share) != nil {
			return nil
		}
		return share
	})
	var missing []string
	for i, share := range shares {
		if id := m.Nodes[i].ID; share != nil {
			recorder.Learn(id, *share)
		} else if id != rt.node.id {
			missing = append(missing, id)
		}
	}
	hour := recorder.ClusterHour()
	hour.Cluster, hour.Missing = true, missing
	return hour
}
