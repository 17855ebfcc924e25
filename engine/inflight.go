package engine

import (
	"context"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// This file ends the wait of forwarded writes whose primaries have been replaced.

// DeposedGrace is how long a forwarded write waits for its answer after the
// next epoch has begun. A primary that handed over answers within milliseconds.
// One that was deposed may never answer.
const DeposedGrace = time.Second

// forwardedWrites tracks the writes that were forwarded to other nodes and have no
// answer yet. The zero value is ready to use.
type forwardedWrites struct {
	mu     sync.Mutex
	writes map[*forwarded]struct{}
}

type forwarded struct {
	partition int
	epoch     uint64
	cancel    context.CancelFunc
}

// Begin registers a write. The returned context ends DeposedGrace after the
// partition has entered a later epoch. The caller calls done when the write has
// been answered.
func (i *forwardedWrites) Begin(ctx context.Context, partition int, epoch uint64) (_ context.Context, done func()) {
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

// Follow cancels, after DeposedGrace, the writes to primaries that the map has
// replaced.
func (i *forwardedWrites) Follow(m *clusterkit.Map) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for f := range i.writes {
		if m.Partitions[f.partition].Epoch > f.epoch {
			time.AfterFunc(DeposedGrace, f.cancel)
			delete(i.writes, f)
		}
	}
}
