package watch

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
)

// maxReads limits the calls that watches make by themselves to one primary at a time.
const maxReads = 8

// fetch returns the changes of some partitions from a node, which may be this one.
func (wr *Watcher) fetch(ctx context.Context, primary string, q changesQuestion) ([]changesAnswer, error) {
	if primary == wr.core.ID {
		return wr.changes(ctx, q)
	}
	node := wr.core.Cluster.Map().Node(primary)
	if node == nil {
		return nil, engine.ErrNotServing
	}
	return changesEndpoint.Call(ctx, wr.core.Engine.Peers(), node.IP, q)
}

// fetchAlone makes a call beside the feeds, when the primary has a free slot.
func (wr *Watcher) fetchAlone(ctx context.Context, primary string, q changesQuestion) ([]changesAnswer, error) {
	slots := wr.slotsOf(primary)
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(changesWait + answerTimeout):
		return nil, engine.ErrNotServing // the partitions may have moved
	}
	return wr.fetch(ctx, primary, q)
}

func (wr *Watcher) slotsOf(primary string) chan struct{} {
	wr.mu.Lock()
	defer wr.mu.Unlock()
	if wr.readSlots[primary] == nil {
		wr.readSlots[primary] = make(chan struct{}, maxReads)
	}
	return wr.readSlots[primary]
}
