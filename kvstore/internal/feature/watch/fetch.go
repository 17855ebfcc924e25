package watch

import (
	"cmp"
	"context"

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
	slots := wr.readSlots.Of(primary)
	if slots.Acquire(ctx, changesWait+answerTimeout) != nil {
		return nil, cmp.Or(ctx.Err(), engine.ErrNotServing) // after the timeout, the partitions may have moved
	}
	defer slots.Release()
	return wr.fetch(ctx, primary, q)
}
