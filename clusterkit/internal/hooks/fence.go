package hooks

import (
	"slices"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Fence keeps a primary from accepting writes that a release hook could delete. Most copies need
// no fence, because their hooks copy everything after the release hook has returned. But a copy
// is in sync at once if an operator forces it into service, or if its partition starts empty.
//
// The zero value blocks nothing. Its methods take no lock.
type Fence struct {
	// armed is set if the application has a release hook.
	armed atomic.Bool
	// posts is indexed by partition. It is nil until the node has joined.
	posts atomic.Pointer[[]fencePost]
}

type fencePost struct {
	// releasing is set while the release hooks of this node run.
	releasing atomic.Bool
	// cleared is the last value of Partition.Began that all nodes have confirmed.
	cleared atomic.Uint64
}

// Blocks reports whether this node must not act as the primary of the partition yet.
func (f *Fence) Blocks(p *topology.Partition) bool {
	if !f.armed.Load() {
		return false
	}
	posts := f.posts.Load()
	if posts == nil {
		return beganWithReplicas(p)
	}
	post := &(*posts)[p.Index]
	return post.releasing.Load() || post.cleared.Load() != p.Began && beganWithReplicas(p)
}

func (f *Fence) post(partition int) *fencePost { return &(*f.posts.Load())[partition] }

// beganWithReplicas reports whether a replica has been in sync since the partition lost its data
// and started empty. No release hook runs before the first assignment.
func beganWithReplicas(p *topology.Partition) bool {
	return p.Began > 1 && slices.ContainsFunc(p.InSync, func(c topology.Member) bool { return c.Incarnation == p.Began && c.Node != p.Primary })
}

// ConfirmedVersion returns the map version that this node reports to the leader, given that of its
// newest map. While its release hooks run, the node confirms no map in which it is in sync for that
// partition. The primary of a partition that starts empty waits for the confirmation. So do new
// copies, to which a forced primary could otherwise hand over.
func (h *Runner) ConfirmedVersion(version uint64) uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.releaseHooks) == 0 || h.newest == nil {
		return version
	}
	version = min(version, h.newest.Version)
	for partition, call := range h.releasing {
		p := &h.newest.Partitions[partition]
		if c, ok := h.ownCopy(p); ok && p.IsInSync(c) {
			version = min(version, call.lastWithout)
		}
	}
	return version
}

// clearFences lets primaries act whose empty start all nodes have confirmed. The lock is held.
func (h *Runner) clearFences(confirmed uint64) {
	for partition, version := range h.emptyStarts {
		if version <= confirmed {
			h.Fence.post(partition).cleared.Store(h.newest.Partitions[partition].Began)
			delete(h.emptyStarts, partition)
			h.Node.FenceChanged()
		}
	}
}
