package engine

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// HandOver prepares the node to stop: it hands its primaries over to other
// nodes and leaves the in-sync sets, so that no write waits for it. It returns
// when nothing more can be done, or with the context's error. The caller must
// first have announced in the map that the node is stopping. Other primaries
// then remove it, and no node hands partitions to it.
func (n *Node) HandOver(ctx context.Context) error {
	for {
		changed := n.changed.Next()
		m := n.cluster.Map()
		if m == nil || n.handOverAll(m, anyNode, n.handOverWhenReady)+n.neededBy(m) == 0 {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(tickEvery):
		case <-ctx.Done():
			return fmt.Errorf("hand over partitions: %w", ctx.Err())
		}
	}
}

// HandOverTo starts to hand a partition that this node leads over to an in-sync copy.
func (n *Node) HandOverTo(part uint32, to clusterkit.Member) {
	n.handOverPartition(part, partition.Member(to))
}

// handOverWhenReady starts a planned handover, unless the application has yet to finish its work: see [State].Quiesce.
// The caller retries several times a second.
func (n *Node) handOverWhenReady(part uint32, to partition.Member) {
	r := n.Replica(part)
	if r == nil {
		return
	}
	// A handover that cannot start must not hold back any work.
	var possible bool
	r.do(func(sm *partition.Replica) { possible = sm.CanHandOver(to) })
	if possible && r.state.Quiesce() {
		n.handOverPartition(part, to)
	}
}

// successorFilter reports whether a node may take over a partition.
type successorFilter func(p *clusterkit.Partition, node string) bool

func anyNode(*clusterkit.Partition, string) bool { return true }

// handOverAll calls start for every hand-over that is possible, each to the healthiest node that
// the filter accepts, and then to the one that leads the fewest partitions. It returns how many
// are not complete.
func (n *Node) handOverAll(m *clusterkit.Map, accepts successorFilter, start func(part uint32, to partition.Member)) (left int) {
	set := n.degraded.Set()
	leads := degraded.CountPrimaries(m)
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if p.Primary != n.self.Node {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(p.InSync), func(c clusterkit.Member) bool {
			return c.Node == n.self.Node || !staysPresent(m, c) || !accepts(p, c.Node)
		})
		if len(others) == 0 {
			continue
		}
		unfit := func(c clusterkit.Member) bool { return !n.repairs.MayLead(uint32(i), c.Node) }
		if fit := slices.DeleteFunc(slices.Clone(others), unfit); len(fit) > 0 {
			others = fit
		}
		to := set.Successor(others, leads)
		leads[to.Node]++
		left++
		start(uint32(i), partition.Member(to))
	}
	return left
}

// neededBy returns how many partitions of other primaries still have this node
// in sync, although they have enough other in-sync copies.
func (n *Node) neededBy(m *clusterkit.Map) (count int) {
	for i := range m.Partitions {
		p := &m.Partitions[i]
		primary := m.Node(p.Primary)
		if primary == nil || !primary.Alive || primary.ID == n.self.Node || len(p.InSync) <= m.Config.MinInSync {
			continue
		}
		if !slices.ContainsFunc(p.InSync, func(c clusterkit.Member) bool { return staysPresent(m, c) }) {
			continue // all replicas are stopping, so the primary keeps them in sync
		}
		if slices.ContainsFunc(p.InSync, func(c clusterkit.Member) bool { return c.Node == n.self.Node }) {
			count++
		}
	}
	return count
}
