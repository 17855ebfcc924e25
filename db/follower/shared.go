package follower

import (
	"context"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// Small writes and reads share one connection to each node, so that the messages of all partitions travel in a
// few packets. Other requests use HTTP, where a large body delays nothing else.

// SharedBytes limits the items of a request or a response on the shared connection.
const SharedBytes = 64 << 10

// AcceptWrites lets the replicas accept the requests of a DB, and not only those of a verification.
// It returns the routes of the shared connection, to which the DB adds its own.
func (h *Host) AcceptWrites() *http.ServeMux {
	routes := http.NewServeMux()
	routes.Handle(requestRoute.Pattern(), requestRoute.Serve(h.serve))
	server := peer.NewSharedServer(routes)
	h.HandleUpgrade(http.MethodPost+" "+peer.SharedPath, server)
	h.replicates.Store(true)
	h.Calls.Go(func() {
		<-h.Context.Done()
		draining, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		server.Shutdown(draining)
	})
	return routes
}

// LaneFor returns the lane of a request that writes items, and otherwise the given one.
func (h *Host) LaneFor(items []appdata.Item, otherwise peer.Lane) peer.Lane {
	if h.ExternalHTTP || !h.replicates.Load() || len(items) == 0 || appdata.SizeOf(items) > SharedBytes {
		return otherwise
	}
	return peer.Shared
}
