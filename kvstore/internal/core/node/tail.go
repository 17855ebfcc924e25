package node

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/tracking"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
)

// Tail is [watch.Watcher.Tail].
func (rt *Router) Tail(ctx context.Context, partition int, report func([]watch.Written)) (tracking.Tail, error) {
	return rt.watcher.Tail(ctx, partition, report)
}
