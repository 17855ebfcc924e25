package hooks

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// releaseCall is one call of the release hooks of a partition.
type releaseCall struct {
	*release
	partition   int
	partitionID string
	ctx         context.Context
	cancel      context.CancelFunc
	// lastWithout is the version of the last map without a copy on this node. The lock of the
	// runner guards it.
	lastWithout uint64
}

// releaseIfDue calls the release hooks once. Only the goroutine of the partition calls it, so no
// other hook of the partition runs meanwhile.
func (h *Runner) releaseIfDue(partition int) {
	call := h.beginRelease(partition)
	if call == nil {
		return
	}
	defer call.cancel()
	returned := make(chan struct{})
	var err error
	go func() {
		defer close(returned)
		for _, hook := range h.releaseHooks { // sealed
			if protect(&err, func() error { return hook(call.ctx, call.partitionID) }); err != nil || call.ctx.Err() != nil {
				return
			}
		}
	}()
	if h.Node.Rebuild != nil {
		h.rebuildIfAssigned(partition, returned)
	}
	<-returned
	h.endRelease(call, err)
}

// beginRelease raises the fence and returns the call, or nil if none is due.
func (h *Runner) beginRelease(partition int) *releaseCall {
	h.mu.Lock()
	defer h.mu.Unlock()
	// The goroutines of a cancelled copy could store data during the release, or after it.
	if !h.releaseIsDue(partition) || h.abandoned[partition] > 0 {
		return nil
	}
	// Lookups see a map before the runner does. With the fence up first, they either see the
	// fence, or their map is found here.
	post := h.Fence.post(partition)
	if post.releasing.Store(true); h.Node.Map() != h.newest {
		post.releasing.Store(false)
		return nil
	}
	call := &releaseCall{release: h.releases[partition], partition: partition, partitionID: h.newest.Partitions[partition].ID, lastWithout: h.newest.Version}
	call.ctx, call.cancel = context.WithCancel(h.ctx)
	h.releasing[partition] = call
	return call
}

// postpone delays the next call for longer each time.
func (r *release) postpone() {
	r.delay = retryBackoff.Next(r.delay)
	r.due = time.Now().Add(r.delay)
}

// endRelease lowers the fence, and records the outcome of the call.
func (h *Runner) endRelease(call *releaseCall, err error) {
	h.mu.Lock()
	delete(h.releasing, call.partition)
	h.Fence.post(call.partition).releasing.Store(false)
	failed := err != nil && call.ctx.Err() == nil
	switch {
	case failed:
		call.failures++
		call.err = err
		call.postpone()
	case call.ctx.Err() == nil && h.releases[call.partition] == call.release:
		delete(h.releases, call.partition)
	}
	attempt := call.failures
	h.mu.Unlock()
	h.Node.FenceChanged()
	if failed {
		h.log.Error("release hook failed and will be called again: this node may still have data of the partition", "partition_id", call.partitionID, "attempt", attempt, "error", err)
	}
}

// rebuildIfAssigned replaces a copy that is assigned to this node before the hooks have returned.
// With ManagedReplication the primary decides what is in sync, and cannot know what they have
// deleted. A copy that is not in sync does no harm until then, so it is replaced only once.
func (h *Runner) rebuildIfAssigned(partition int, returned <-chan struct{}) {
	for running := true; running; {
		p := &h.Node.Map().Partitions[partition]
		if c, ok := h.ownCopy(p); ok && p.IsInSync(c) {
			h.rebuild(partition, c)
		}
		select {
		case <-returned:
			running = false
		case <-time.After(writersPoll):
		}
	}
	if c, ok := h.ownCopy(&h.Node.Map().Partitions[partition]); ok {
		h.rebuild(partition, c)
	}
}

// rebuild returns when the copy is replaced, or is the only one in sync. No other has more data then.
func (h *Runner) rebuild(partition int, c topology.Member) {
	for h.ctx.Err() == nil {
		p := &h.Node.Map().Partitions[partition]
		if !p.IsMember(c) || len(p.InSync) == 1 && p.IsInSync(c) {
			return
		}
		if err := h.Node.Rebuild(h.ctx, p, c); err != nil {
			h.log.Debug("cannot replace a copy that was assigned during its release yet, retrying", "partition_id", p.ID, "error", err)
		}
		_ = sleep.For(h.ctx, wait.MaxRetry)
	}
}
