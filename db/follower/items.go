package follower

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// ItemsRequest asks a replica for the items of some keys. Unlike a [Request], it does not come from the
// primary, and does not wait for writes in flight.
type ItemsRequest struct {
	Partition int
	Member    topology.Member
	Keys      []string
	// WithValues asks for Items in addition to Summaries.
	WithValues bool
}

// ItemsResponse describes the first keys of the request: at least one, and as many as fill a batch.
type ItemsResponse struct {
	Summaries []appdata.Summary
	Items     []appdata.Item
	// Bytes and Debt are the arguments of [Host.Pace].
	Bytes int
	Debt  time.Duration
}

var itemsRoute = newRoute[ItemsRequest, ItemsResponse]("/clusterkit/items")

// Items reads keys on any node. On another one, that counts toward its rate limit.
func (h *Host) Items(ctx context.Context, req ItemsRequest) (ItemsResponse, error) {
	if req.Member.Node == h.ID {
		return h.readItems(ctx, req)
	}
	address, err := h.Address(req.Member.Node)
	if err != nil {
		return ItemsResponse{}, err
	}
	return itemsRoute.Call(ctx, h.Peers, address, req)
}

func (h *Host) items(ctx context.Context, req ItemsRequest) (ItemsResponse, error) {
	response, err := h.readItems(ctx, req)
	response.Debt = h.Throttle.ChargeSending(response.Bytes)
	return response, err
}

func (h *Host) readItems(ctx context.Context, req ItemsRequest) (ItemsResponse, error) {
	p, err := h.own(req.Partition, req.Member)
	if err != nil {
		return ItemsResponse{}, err
	}
	fetched, err := Detached(ctx, h, func() (Response, error) { return h.fetch(ctx, p.ID, req.Keys) })
	response := ItemsResponse{Bytes: appdata.SizeOf(fetched.Items)}
	for _, item := range fetched.Items {
		response.Summaries = append(response.Summaries, item.Summary())
	}
	if req.WithValues {
		response.Items = fetched.Items
	}
	return response, err
}
