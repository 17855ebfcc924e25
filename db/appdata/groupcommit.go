package appdata

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// groupBytes is the size at which a group takes no more batches.
	groupBytes = 4 * BatchBytes
	// After a group of at least busyGroup batches, the next one waits as long as that commit took, up
	// to maxDelay. The writers that were just acknowledged can then join it.
	busyGroup = 4
	maxDelay  = 3 * time.Millisecond
)

// GroupCommit stores the batches of several partitions in one call. Batches that arrive during a
// call form the next group, so a single writer never waits.
type GroupCommit struct {
	storeAll func(ctx context.Context, byPartition map[string][]Item) error
	// leader has one slot, for the goroutine that stores a group.
	leader chan struct{}
	// notBefore is when the next group may begin. Only the leader uses it.
	notBefore time.Time

	mu    sync.Mutex
	queue []queuedBatch
}

type queuedBatch struct {
	partitionID string
	items       []Item
	done        chan error
}

// NewGroupCommit returns a GroupCommit for a function of the application.
func NewGroupCommit(storeAll func(ctx context.Context, byPartition map[string][]Item) error) *GroupCommit {
	return &GroupCommit{storeAll: storeAll, leader: make(chan struct{}, 1)}
}

// Store is like [Storage.Store]. Calls for one partition must not overlap.
func (g *GroupCommit) Store(ctx context.Context, partitionID string, items []Item) error {
	done := make(chan error, 1)
	g.mu.Lock()
	g.queue = append(g.queue, queuedBatch{partitionID, items, done})
	g.mu.Unlock()
	for len(done) == 0 {
		select {
		case err := <-done:
			return err
		case g.leader <- struct{}{}:
			if len(done) == 0 {
				g.lead(ctx)
			}
			<-g.leader
		}
	}
	return <-done
}

// lead stores the next group.
func (g *GroupCommit) lead(ctx context.Context) {
	if delay := time.Until(g.notBefore); delay > 0 {
		_ = sleep.For(ctx, delay)
	}
	group := g.nextGroup()
	began := time.Now()
	g.commit(ctx, group)
	if len(group) >= busyGroup {
		g.notBefore = time.Now().Add(min(time.Since(began), maxDelay))
	}
}

func (g *GroupCommit) nextGroup() []queuedBatch {
	g.mu.Lock()
	defer g.mu.Unlock()
	count := 0
	for size := 0; count < len(g.queue) && size < groupBytes; count++ {
		size += SizeOf(g.queue[count].items)
	}
	group := slices.Clone(g.queue[:count])
	g.queue = slices.Delete(g.queue, 0, count)
	return group
}

// commit stores a group. If that fails, it stores each batch alone, so that one bad item fails no
// other partition.
func (g *GroupCommit) commit(ctx context.Context, group []queuedBatch) {
	err := g.call(ctx, group...)
	for _, batch := range group {
		if err != nil && len(group) > 1 {
			batch.done <- g.call(ctx, batch)
		} else {
			batch.done <- err
		}
	}
}

func (g *GroupCommit) call(ctx context.Context, group ...queuedBatch) (err error) {
	defer classify("the function of DB.GroupCommit", &err)
	byPartition := make(map[string][]Item, len(group))
	for _, batch := range group {
		byPartition[batch.partitionID] = batch.items
	}
	if err := g.storeAll(ctx, byPartition); err != nil {
		return fmt.Errorf("the function of DB.GroupCommit: %w", err)
	}
	return nil
}
