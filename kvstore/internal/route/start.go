package route

import (
	"context"

	"github.com/skshohagmiah/clusterkit/engine"
)

// A node accepts clients before it has a map. Its first maps come from the replay of Raft's log,
// so they may lack users, databases and the current primaries. Requests wait for a current map
// as they wait for a primary.

// followStart ends the wait of [Router.AwaitStart] when the node holds its lease, which proves that its map
// is current. If the node has a map and gets no lease within a few seconds, requests go on with that map.
func (rt *Router) followStart(ctx context.Context) {
	defer close(rt.started)
	maps, stop := context.WithCancel(ctx)
	<-rt.cluster.Watch(maps)
	stop()
	retries := rt.engine.Retries(ctx)
	for retries.Next() {
		if rt.cluster.HoldsLease() {
			return
		}
	}
}

// Starting reports whether [Router.AwaitStart] would wait.
func (rt *Router) Starting() bool {
	select {
	case <-rt.started:
		return false
	default:
		return true
	}
}

// AwaitStart waits until the node has a current map, for at most [engine.RouteTimeout]. It returns
// an error if the node has no map at all by then.
func (rt *Router) AwaitStart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, engine.RouteTimeout)
	defer cancel()
	select {
	case <-rt.started:
	case <-ctx.Done():
	}
	if rt.cluster.Map() == nil {
		return ErrNoMap(rt.cluster)
	}
	return nil
}
