package tracking

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// Source reports writes. [SourceOf] returns that of a node.
type Source interface {
	Partition(key []byte) (int, error)
	// Tail is [watch.Watcher.Tail].
	Tail(ctx context.Context, partition int, report func([]watch.Written)) (Tail, error)
}

// SourceOf returns the source of a node.
func SourceOf(c *core.Core, watcher *watch.Watcher) Source {
	return source{Router: c.Router, watcher: watcher}
}

type source struct {
	*route.Router
	watcher *watch.Watcher
}

func (s source) Tail(ctx context.Context, partition int, report func([]watch.Written)) (Tail, error) {
	return s.watcher.Tail(ctx, partition, report)
}

// Tail reports the writes of a partition. [watch.Tail] implements it, and describes the methods.
type Tail interface {
	Current() time.Time
	Committed() partition.Position
	Close()
}
