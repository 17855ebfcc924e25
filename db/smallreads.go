package db

import (
	"context"
	"errors"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// A read on the shared connection costs less than half as much as one over HTTP, but a large response
// would delay the writes behind it. Only the primary knows the size, so it rejects such a read there.

var errLargeResponse = errors.New("the response is too large for the shared connection")

// onlySmall wraps a handler of the shared connection. size returns the bytes of a response.
func onlySmall[Q, A any](serve func(context.Context, Q) (A, error), size func(A) int) func(context.Context, Q) (A, error) {
	return func(ctx context.Context, req Q) (A, error) {
		resp, err := serve(ctx, req)
		if err == nil && size(resp) > follower.SharedBytes {
			var none A
			return none, errLargeResponse
		}
		return resp, err
	}
}

// callRead sends a read on the shared connection if it is probably small, and otherwise on the route's own lane.
func callRead[Q, A any](ctx context.Context, db *DB, route peer.Endpoint[Q, A], address string, req Q, isSmall bool) (A, error) {
	if isSmall && !db.host.ExternalHTTP && db.host.Map().Protocol >= protocol.LocalReads {
		shared := route
		shared.Lane = peer.Shared
		if resp, err := shared.Call(ctx, db.host.Peers, address, req); !errors.Is(err, errLargeResponse) {
			return resp, err
		}
	}
	return route.Call(ctx, db.host.Peers, address, req)
}
