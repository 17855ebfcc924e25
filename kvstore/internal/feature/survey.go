package feature

import (
	"context"
	"errors"
	"net/http"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
)

// Survey is a request that a node sends to all nodes, to report on the whole cluster.
type Survey[Q, A any] struct {
	Endpoint *peer.Endpoint[Q, A]
	// Serve responds for one node.
	Serve func(context.Context, Q) (A, error)
}

// Register adds the route on which other nodes send the request.
func (s Survey[Q, A]) Register(mux *http.ServeMux) {
	mux.Handle(s.Endpoint.Pattern(), s.Endpoint.Serve(s.Serve))
}

// Run sends the request to the nodes of a map, including this one. It returns the responses by node, and why the
// other nodes have none. It waits only briefly, and needs no quorum.
func (s Survey[Q, A]) Run(ctx context.Context, c *core.Core, m *clusterkit.Map, request Q) (responses map[string]A, missing []api.MissingNode) {
	ask := func(ctx context.Context, n *clusterkit.Node) (_ A, err error) {
		defer c.Router.Recover(func(panicked error) { err = panicked })
		if n.ID == c.ID {
			return s.Serve(ctx, request)
		}
		return s.Endpoint.Call(ctx, c.Engine.Peers(), n.IP, request)
	}
	responses = map[string]A{}
	for _, result := range peer.Survey(ctx, c.ID, c.Cluster.HoldsLease(), m, ask) {
		if result.Err != nil {
			missing = append(missing, api.MissingNode{Node: result.Node.ID, Reason: reasonOf(result.Err)})
			continue
		}
		responses[result.Node.ID] = result.Answer
	}
	return responses, missing
}

// reasonOf says why a node has not responded.
func reasonOf(err error) string {
	if errors.Is(err, peer.ErrDown) {
		return api.ReasonDown
	}
	return "it is not responding"
}
