package health

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// An idle cluster appends nothing to Raft's log, so a disk could hang unnoticed until a failover
// needs it. Each node therefore probes its disk: it writes one sector when it has not written for
// some time. The leader does so more often, because every change of the map needs its disk.
const (
	leaderProbeInterval   = time.Second
	followerProbeInterval = 5 * time.Second
	// diskWarning is how long a write must take before the node warns.
	diskWarning = 3 * time.Second
)

// watchDisk probes the disk until the context ends.
func (h *Health) watchDisk(ctx context.Context, r *raft.Raft) {
	for ctx.Err() == nil {
		interval := followerProbeInterval
		if r.State() == raft.Leader {
			interval = leaderProbeInterval
		}
		if left := interval - h.RaftStore.IdleFor(); left > 0 {
			_ = sleep.For(ctx, min(left, leaderProbeInterval))
			continue
		}
		h.probeDisk(ctx, r)
	}
}

// probeDisk writes once. If that hangs, a leader hands its role over.
func (h *Health) probeDisk(ctx context.Context, r *raft.Raft) {
	ended := make(chan struct{})
	h.Life.Go(func() {
		defer close(ended)
		if err := h.RaftStore.Probe(); err != nil {
			h.Log.Debug("cannot probe the disk", "error", err)
		}
	})
	select {
	case <-ctx.Done():
		return
	case <-ended:
		return
	case <-time.After(raftnode.StalledAfter):
	}
	if r.State() != raft.Leader {
		return
	}
	h.Log.Warn("the disk of the Raft leader does not respond, transferring the leadership")
	if err := h.Leadership.Transfer(ctx, r); err != nil {
		h.Log.Debug("cannot transfer the Raft leadership", "error", err)
	}
}

// DiskWarnings reports a write to Raft's log that hangs.
func (h *Health) DiskWarnings() []string {
	if h.Raft() == nil {
		return nil // the store may not be open yet
	}
	waited := h.RaftStore.WritingFor()
	if waited < diskWarning {
		return nil
	}
	return []string{fmt.Sprintf("a write to %q has not finished for %s: repair the disk, or stop the node", h.Dir.RaftDir(), waited.Truncate(time.Second))}
}
