package watch

import (
	"context"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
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
	if node.Protocol < protocol.Feeds {
		return wr.fetchFromOld(ctx, node.IP, q)
	}
	return changesEndpoint.Call(ctx, wr.core.Engine.Peers(), node.IP, q)
}

// fetchFromOld asks a node of release 0.1.0.
func (wr *Watcher) fetchFromOld(ctx context.Context, addr string, q changesQuestion) ([]changesAnswer, error) {
	old := changesQuestion{Prefix: q.Prefix, After: q.After}
	if q.Now {
		// That release answers at once if it is also asked for a current position.
		current := progress{Partition: q.After[0].Partition}
		old.After = append(slices.Clip(old.After), current)
	}
	answers, err := changesEndpoint.Call(ctx, wr.core.Engine.Peers(), addr, old)
	if q.Now && len(answers) > 0 {
		answers = answers[:len(answers)-1]
	}
	return answers, err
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
