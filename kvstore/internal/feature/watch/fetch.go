package watch

import (
	"context"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
)

// fetch returns the changes of some partitions from a node.
func (wr *Watcher) fetch(ctx context.Context, id string, req changesRequest) (answers []changesAnswer, err error) {
	if id == wr.core.ID {
		return wr.changes(ctx, req)
	}
	from := wr.core.Cluster.Map().Node(id)
	if from == nil {
		return nil, engine.ErrNotServing
	}
	if from.Protocol >= protocol.Feeds {
		return changesEndpoint.Call(ctx, wr.core.Engine.Peers(), from.IP, req)
	}
	old := changesRequest{Prefix: req.Prefix, After: req.After}
	if !req.Now {
		return changesEndpoint.Call(ctx, wr.core.Engine.Peers(), from.IP, old)
	}
	// Release 1001d72 answers at once if it is also asked for a current position.
	old.After = append(slices.Clip(old.After), progress{Partition: old.After[0].Partition})
	answers, err = changesEndpoint.Call(ctx, wr.core.Engine.Peers(), from.IP, old)
	return answers[:max(0, len(answers)-1)], err
}

// fetchAlone makes a request beside the feeds, when the primary has a free slot.
func (wr *Watcher) fetchAlone(ctx context.Context, primary string, req changesRequest) ([]changesAnswer, error) {
	slots := wr.slots(primary)
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(changesWait + answerTimeout):
		return nil, engine.ErrNotServing // the partitions may have moved
	}
	return wr.fetch(ctx, primary, req)
}

func (wr *Watcher) slots(primary string) chan struct{} {
	wr.mu.Lock()
	defer wr.mu.Unlock()
	if wr.reads[primary] == nil {
		wr.reads[primary] = make(chan struct{}, maxReads)
	}
	return wr.reads[primary]
}
