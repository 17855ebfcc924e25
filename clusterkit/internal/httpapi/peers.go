package httpapi

import (
	"context"
	"fmt"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// This file declares the routes of the API that nodes call on each other. They must work without a
// current map, so no dial checks the other side, and the caller checks the response instead.

// maxHealthBytes limits the report of a node on itself.
const maxHealthBytes = 16 << 20

var (
	// JoinEndpoint and AnnounceEndpoint are for a node that knows only an HTTP address of the cluster.
	JoinEndpoint = postEndpoint[joining.JoinRequest, joining.JoinResponse](PathJoinHTTP)
	// AnnounceEndpoint tells the cluster the addresses of a node that returns.
	AnnounceEndpoint = postEndpoint[joining.AnnounceRequest, joining.AnnounceResponse](PathAnnounceHTTP)

	// HealthEndpoint returns the report of a node on itself.
	HealthEndpoint = peer.Endpoint[peer.None, healthAnswer]{
		Method:         http.MethodGet,
		Path:           identifyPath,
		Answer:         raftnode.BoundedJSON[healthAnswer](),
		MaxAnswerBytes: maxHealthBytes,
		Lane:           peer.Fresh,
	}
	// NodeEndpoint returns the entry of the map for a node ID.
	NodeEndpoint = peer.Endpoint[string, topology.Node]{
		Method:         http.MethodGet,
		Path:           "/nodes/{id}",
		URL:            func(id string) string { return "/nodes/" + id },
		Answer:         raftnode.BoundedJSON[topology.Node](),
		MaxAnswerBytes: raftnode.MaxBody,
		Lane:           peer.Fresh,
	}

	// nameplateEndpoint is the request of [Identify], on a connection of its own.
	nameplateEndpoint = peer.Endpoint[peer.None, Nameplate]{
		Method: http.MethodGet,
		Path:   identifyPath,
		Header: func(_ context.Context, h http.Header) { h.Set(identifyHeader, "1") },
		Answer: peer.JSON[Nameplate](),
		Lane:   peer.Fresh,
	}
	// reportEndpoint returns a report for a debug bundle. Each report has its own format.
	reportEndpoint = peer.Endpoint[diagnostic.Report, peer.None]{
		Method:         http.MethodGet,
		Path:           diagnostic.Path + "{report}",
		URL:            func(report diagnostic.Report) string { return diagnostic.Path + string(report) },
		MaxAnswerBytes: maxHealthBytes,
		Lane:           peer.Fresh,
	}
)

// postEndpoint declares an idempotent POST with JSON in both directions.
func postEndpoint[Q, A any](path string) peer.Endpoint[Q, A] {
	return peer.Endpoint[Q, A]{
		Method:         http.MethodPost,
		Path:           path,
		Header:         func(_ context.Context, h http.Header) { h.Set("Content-Type", "application/json") },
		Question:       peer.JSON[Q](),
		Answer:         raftnode.BoundedJSON[A](),
		DecodeError:    errorOf,
		MaxAnswerBytes: raftnode.MaxBody,
		Lane:           peer.Fresh,
		ReadOnly:       true, // the caller may retry after any error
	}
}

// errorOf is the inverse of [AnswerTo].
func errorOf(refusal *peer.Refusal) error {
	body, err := raftnode.BoundedJSON[ErrorBody]().Decode(refusal.Body)
	detail := body.Error
	switch {
	case err != nil, detail.Code == "":
		return fmt.Errorf("answered %s: is this the HTTP address of a node?", refusal.StatusLine())
	case detail.Code == fault.CodeNoCluster:
		return NoClusterError{Founder: detail.Founder}
	case detail.Code == fault.CodeConflict:
		return lease.NodeIDInUse{Reason: detail.Message, Lease: detail.Lease}
	default:
		return fault.FromCode(detail.Code, detail.Message)
	}
}
