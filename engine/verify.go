package engine

import (
	"context"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/repair"
)

// CopiesPath is the HTTP path where a node answers questions of other nodes about its copies.
const CopiesPath = repair.ComparePath

type (
	// Verification is the result of [Node.Verify].
	Verification = repair.Verification
	// CopyState is what [Node.Verify] has found out about one copy.
	CopyState = repair.CopyState
)

// The values of [CopyState].
const (
	CopyOK           = repair.CopyOK
	CopyDiffers      = repair.CopyDiffers
	CopyDamaged      = repair.CopyDamaged
	CopyNotReachable = repair.CopyNotReachable
)

// Verify compares the in-sync copies of a partition, and replaces those that are wrong: see
// [repair.Comparer.Verify]. The error is ErrNotServing if this node does not lead the partition now.
func (n *Node) Verify(ctx context.Context, part uint32) (Verification, error) {
	r := n.Replica(part)
	if r == nil {
		return Verification{}, ErrNotServing
	}
	return n.comparisons.Verify(ctx, comparedReplica{r})
}

func newComparisons(n *Node) *repair.Comparer {
	return repair.NewComparer(n.ctx, repair.CompareOptions{
		Node:    comparedNode{n},
		Storage: n.storage,
		Self:    n.self,
		Client:  n.client,
		Logger:  n.log,
	})
}

// comparedNode implements [repair.ComparingNode].
type comparedNode struct{ node *Node }

func (c comparedNode) Map() *clusterkit.Map { return c.node.cluster.Map() }
func (c comparedNode) Compared(id uint32)   { c.node.copies.Compared(id) }

func (c comparedNode) Health(id uint32) repair.Health { return c.node.repairs.Health(id) }

func (c comparedNode) Judged(verdict partition.Verdict) {
	c.node.metrics.compared.WithLabelValues(outcomes[verdict]).Inc()
}

func (c comparedNode) Replica(id uint32) repair.ComparedReplica {
	if r := c.node.Replica(id); r != nil {
		return comparedReplica{r}
	}
	return nil
}

// comparedReplica implements [repair.ComparedReplica].
type comparedReplica struct{ replica *Replica }

func (c comparedReplica) ID() uint32                    { return c.replica.id }
func (c comparedReplica) Do(f func(*partition.Replica)) { c.replica.do(f) }

func (c comparedReplica) Is(m partition.Member) (same bool) {
	c.replica.do(func(sm *partition.Replica) { same = sm.Self() == m && !c.replica.released })
	return same
}

func (c comparedReplica) DigestAt(ctx context.Context, lsn uint64) (Checkpoint, error) {
	return c.replica.state.DigestAt(ctx, lsn)
}
