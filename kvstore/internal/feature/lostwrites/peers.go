package lostwrites

import (
	"errors"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// maxResponseBytes limits a response. It leaves space for a page that ends with the largest log entry.
const maxResponseBytes = limits.MaxEntry + 16<<20

var (
	listEndpoint = &peer.Endpoint[peer.None, []api.QuarantinedReplica]{
		Method:         http.MethodGet,
		Path:           engine.Path + "quarantine/list",
		Answer:         peer.JSON[[]api.QuarantinedReplica](),
		MaxAnswerBytes: maxResponseBytes,
		Timeout:        2 * time.Second,
	}
	pageEndpoint = route.Forwarding(peer.Endpoint[pageRequest, api.QuarantinePage]{
		Method:         http.MethodPost,
		Path:           engine.Path + "quarantine/page",
		Question:       peer.JSON[pageRequest](),
		Answer:         peer.Gob[api.QuarantinePage](),
		EncodeError:    rest.Fail,
		MaxAnswerBytes: maxResponseBytes,
		Lane:           peer.Bulk,
		ReadOnly:       true,
	})
	dismissEndpoint = route.Forwarding(peer.Endpoint[string, peer.None]{
		Method:      http.MethodPost,
		Path:        engine.Path + "quarantine/dismiss",
		Question:    peer.JSON[string](),
		EncodeError: rest.Fail,
	})
)

// PeerRoutes adds the routes on which other nodes reach the quarantine of this one.
func (s *Service) PeerRoutes(mux *http.ServeMux) {
	mux.Handle(listEndpoint.Pattern(), listEndpoint.Serve(s.listLocal))
	mux.Handle(pageEndpoint.Pattern(), pageEndpoint.Serve(s.pageLocal))
	mux.Handle(dismissEndpoint.Pattern(), dismissEndpoint.Serve(s.dismissLocal))
}

// remoteError converts the error of an RPC, which may be nil, into one of package api.
func remoteError(node *clusterkit.Node, err error) error {
	if _, isAPI := errors.AsType[*api.Error](err); isAPI || err == nil {
		return err
	}
	code := api.CodeUnavailable
	if errors.Is(err, peer.ErrOutcomeUnknown) {
		code = api.CodeOutcomeUnknown
	}
	return api.Errorf(code, "%s has the replica, and does not respond: %v", node.ID, err)
}
