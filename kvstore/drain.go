package kvstore

import (
	"context"
	"net/http"
	"time"
)

const (
	// handOverTimeout limits the time for handing over partitions when a node stops.
	handOverTimeout = 2 * time.Second
	// largeStopTimeout replaces handOverTimeout and drainTimeout while large requests are running. Twice this
	// time is within the 30 seconds that Kubernetes grants by default.
	largeStopTimeout = 12 * time.Second
	// farewell is the minimum time for which a stopping node keeps serving. In this time
	// it tells clients with open connections to close them. Closing a connection during a
	// request would leave the outcome of the request unknown.
	farewell = 300 * time.Millisecond
)

// Drain prepares an orderly stop. The node hands its primaries over and leaves the in-sync
// sets. It still answers every request, and then closes the connection. Partitions that it
// could not hand over fail over when the session of the node ends.
func (n *Node) Drain() { n.drain(context.Background()) }

// drain returns early if the context ends.
func (n *Node) drain(stopping context.Context) {
	n.leaving.Store(true)
	n.core.Engine.PlanShutdown()
	n.binary.Drain()
	said := time.NewTimer(farewell)
	defer said.Stop()
	ctx, cancel := n.core.Router.WithStopTimeout(handOverTimeout, largeStopTimeout)
	defer cancel()
	defer context.AfterFunc(stopping, cancel)()
	err := n.ck.PrepareStop(ctx)
	if err == nil {
		err = n.core.Engine.HandOver(ctx)
	}
	if err != nil {
		n.log.Info("the node stops before its hand-over is complete", "error", err)
	}
	select {
	case <-said.C:
	case <-n.Failed():
	case <-stopping.Done():
	}
}

// announceEnd adds "Connection: close" to the answers of h after Drain was called.
func (n *Node) announceEnd(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n.leaving.Load() && r.Header.Get("Upgrade") == "" {
			w.Header().Set("Connection", "close")
		}
		h.ServeHTTP(w, r)
	})
}
