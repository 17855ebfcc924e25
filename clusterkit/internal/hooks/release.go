package hooks

import (
	"context"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// ReleaseHook deletes this node's data of a partition. After an error, it is called again.
type ReleaseHook func(ctx context.Context, partitionID string) error

// Node is what the runner needs from its node to release partitions. The runner may hold its
// lock when it calls these functions, except for Rebuild.
type Node struct {
	// Map returns the newest map, which the runner may not have observed yet.
	Map        func() *topology.Map
	HoldsLease func() bool
	// HasLeft reports whether the node was removed from the cluster. It then gets no more maps,
	// and no more copies.
	HasLeft func() bool
	// Confirmed returns a map version that every node with a session has confirmed.
	Confirmed func() uint64
	// Rebuild replaces a copy on this node. It is nil without ManagedReplication.
	Rebuild func(ctx context.Context, p *topology.Partition, c topology.Member) error
	// FenceChanged is called when the fence may block less than before.
	FenceChanged func()
}

// release is a partition that this node does not hold, and whose release hooks have not succeeded
// yet. The lock of the runner guards the fields.
type release struct {
	// version is that of the first map without a copy on this node.
	version uint64
	// due is the earliest time of the next call. It is zero until all nodes have that map.
	due      time.Time
	failures int
	// err is the error of the last failure.
	err   error
	delay time.Duration
}

// releasePoll is how often the runner checks what releases and fences wait for.
const releasePoll = 100 * time.Millisecond

// AddRelease adds a release hook of the application. It is never called if a copy hook cannot report a
// failure, because this node may then have the only complete data. It panics after seal.
func (h *Runner) AddRelease(hook ReleaseHook) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refuseIfSealed()
	h.heldBack = append(h.heldBack, hook)
}

// SetCopierRelease adds the library's own release hook, which deletes only what the copier has copied.
// It panics after seal.
func (h *Runner) SetCopierRelease(hook ReleaseHook) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refuseIfSealed()
	h.releaseHooks = append(h.releaseHooks, hook)
}

const heldBackWarning = "the release hook is never called, so this node keeps the partitions that have moved away: " +
	"a hook of OnPartitionChange cannot report a failed copy; use HandlePartitionChange, or ExplicitAcknowledge and Acknowledge"

func (h *Runner) releaseWarnings() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.sealed || len(h.heldBack) == 0 {
		return nil
	}
	return []string{heldBackWarning}
}

func (h *Runner) ownCopy(p *topology.Partition) (topology.Member, bool) {
	return state.CopyOn(p, h.node, h.store)
}

// dispensable reports whether the cluster can do without this node's data of the partition. An
// operator may need even old data as long as complete copies are missing.
func (h *Runner) dispensable(m *topology.Map, p *topology.Partition) bool {
	_, holds := h.ownCopy(p)
	return !holds && !slices.Contains(p.Desired, h.node) && topology.LiveInSync(m, p) >= m.Config.ReplicationFactor
}

// beingCopied reports whether a node is making a copy. It may have chosen this node as its source.
func beingCopied(m *topology.Map, p *topology.Partition) bool {
	return slices.ContainsFunc(p.Members, func(c topology.Member) bool { return m.Present(c) && !p.IsInSync(c) })
}

// findReleases follows the step to the newest map from the last one, which is nil at first. The
// lock is held.
func (h *Runner) findReleases(last *topology.Map) {
	if len(h.releaseHooks) == 0 {
		return
	}
	m := h.newest
	if last == nil {
		h.Fence.posts.Store(new(make([]fencePost, len(m.Partitions))))
	}
	// A snapshot skips maps, in which this node may have had any copy.
	unknown := last == nil || m.Version != last.Version+1
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if !unknown && last.Partitions[i].Version == p.Version {
			continue
		}
		if p.Began > 1 && (last == nil || last.Partitions[i].Began != p.Began) {
			h.emptyStarts[i] = m.Version
		}
		if _, holds := h.ownCopy(p); holds {
			delete(h.releases, i)
		} else if unknown || h.heldIn(last, i) {
			h.releases[i] = &release{version: m.Version}
		}
	}
	for i, call := range h.releasing {
		if !h.heldIn(m, i) {
			call.lastWithout = m.Version
		}
		if !h.dispensable(m, &m.Partitions[i]) {
			call.cancel()
		}
	}
	if !h.polling && len(h.releases)+len(h.emptyStarts) > 0 {
		h.polling = true
		h.wg.Go(func() {
			for h.poll() {
				_ = sleep.For(h.ctx, releasePoll)
			}
		})
	}
}

func (h *Runner) heldIn(m *topology.Map, partition int) bool {
	_, holds := h.ownCopy(&m.Partitions[partition])
	return holds
}

// poll starts the releases that are due. It reports whether anything still waits.
func (h *Runner) poll() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	confirmed, left := h.Node.Confirmed(), h.Node.HasLeft()
	h.clearFences(confirmed)
	for partition, r := range h.releases {
		if r.due.IsZero() && (left || r.version <= confirmed) {
			r.due = time.Now().Add(state.RequestTime)
		}
		if h.releaseIsDue(partition) {
			h.startWork(partition)
		}
	}
	h.polling = !h.stopped && len(h.releases)+len(h.emptyStarts) > 0
	return h.polling
}

// releaseIsDue reports whether the release hooks may be called now. The lock is held.
func (h *Runner) releaseIsDue(partition int) bool {
	r := h.releases[partition]
	return r != nil && !h.stopped && !r.due.IsZero() && !time.Now().Before(r.due) && h.mayRelease(partition) &&
		(h.Node.HoldsLease() || h.Node.HasLeft())
}

// mayRelease reports whether the newest map allows a release. The lock is held.
func (h *Runner) mayRelease(partition int) bool {
	m := h.newest
	return h.dispensable(m, &m.Partitions[partition]) && !beingCopied(m, &m.Partitions[partition])
}

// AwaitReleases waits until each release that the last map allows has succeeded or failed once,
// or until the context ends.
func (h *Runner) AwaitReleases(ctx context.Context) {
	for ctx.Err() == nil && h.hasUntriedRelease() {
		_ = sleep.For(ctx, releasePoll)
	}
}

func (h *Runner) hasUntriedRelease() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for partition, r := range h.releases {
		if !h.stopped && r.failures == 0 && h.mayRelease(partition) {
			return true
		}
	}
	return false
}
