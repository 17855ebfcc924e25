package engine

import (
	"context"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// DeposedGrace is how long a forwarded write waits for its answer after the
// next epoch has begun. A primary that handed over answers within milliseconds.
// One that was deposed may never answer.
const DeposedGrace = time.Second

// inflight tracks the writes that were forwarded to other nodes and have no
// answer yet.
type inflight struct {
	mu     sync.Mutex
	writes map[*forwarded]struct{}
}

type forwarded struct {
	partition int
	epoch     uint64
	cancel    context.CancelFunc
}

// begin registers a write. The returned context ends DeposedGrace after the
// partition has entered a later epoch. The caller calls done when the write has
// been answered.
func (i *inflight) begin(ctx context.Context, partition int, epoch uint64) (_ context.Context, done func()) {
	ctx, cancel := context.WithCancel(ctx)
	f := &forwarded{partition, epoch, cancel}
	i.mu.Lock()
	if i.writes == nil {
		i.writes = map[*forwarded]struct{}{}
	}
	i.writes[f] = struct{}{}
	i.mu.Unlock()
	return ctx, func() {
		i.mu.Lock()
		delete(i.writes, f)
		i.mu.Unlock()
		cancel()
	}
}

// follow cancels, after DeposedGrace, the writes to primaries that the map has
// replaced.
func (i *inflight) follow(m *clusterkit.Map) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for f := range i.writes {
		if m.Partitions[f.partition].Epoch > f.epoch {
			time.AfterFunc(DeposedGrace, f.cancel)
			delete(i.writes, f)
		}
	}
}
