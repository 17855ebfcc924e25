package status

import (
	"context"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// acceptLossEndpoint has no timeout, because the primary reads all data of the partition.
var acceptLossEndpoint = route.Forwarding(peer.Endpoint[string, peer.None]{
	Method: http.MethodPost,
	Path:   kvwire.PathPartitions + "{id}" + kvwire.AcceptDataLoss,
	URL:    func(id string) string { return kvwire.PathPartitions + id + kvwire.AcceptDataLoss },
	Lane:   peer.Long,
})

func (s *Service) acceptLossRoute() rest.Route {
	accept := func(w http.ResponseWriter, r *http.Request) {
		r = httpkit.KeepMoving(w, r)
		rest.RespondEmpty(w, s.acceptLoss(r.Context(), rest.PathValue(r, "id"), rest.NoForward(r)))
	}
	return rest.Route{
		Path:    acceptLossEndpoint.Path,
		Methods: []rest.Method{rest.Post(accept).With(httpkit.Idempotent | httpkit.Bodyless)},
		Timeout: rest.NoTimeout,
		Lasts:   func(r *http.Request) bool { return !httpkit.IsRead(r) },
	}
}

// acceptLoss makes the primary of a partition give up the corrupt data that no replica can repair.
func (s *Service) acceptLoss(ctx context.Context, id string, noForward bool) error {
	partition, primary, err := s.primaryOf(id, noForward)
	if err != nil {
		return err
	}
	if primary.ID != s.core.ID {
		_, err := acceptLossEndpoint.Call(ctx, s.core.Engine.Peers(), primary.IP, id)
		return forwardingError(id, err)
	}
	if err := s.core.Replicas.AcceptLoss(ctx, partition); err != nil {
		return api.Errorf(api.CodeUnavailable, "%s: %v", id, err)
	}
	return nil
}
