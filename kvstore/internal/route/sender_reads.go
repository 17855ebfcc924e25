package route

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// followerReads serves the [txn.Read] steps of one coordinator from this node's followers. So a read of several
// partitions sends RPCs only for those that this node lacks, or in which one of its keys is dirty. The zero
// value serves none.
type followerReads struct {
	reader *replica.Reader
	// asked has the partitions whose primaries have got a step. They get the later ones too, because the
	// responses of two nodes for an absent key cannot be compared.
	asked []uint32
	// used is set if a follower has served a step.
	used bool
}

// serve reports whether it has served the step of a call.
func (f *followerReads) serve(c *stepCall) bool {
	step := c.step
	if f.reader == nil || step.Kind != txn.Read || slices.Contains(f.asked, step.Partition) {
		return false
	}
	m := c.router.cluster.Map()
	if !c.router.engine.IsInSync(&m.Partitions[step.Partition]) {
		return false
	}
	step.Plan.Host.Memory = c.memory
	if _, err := f.reader.Read(&step.Plan, nil); err != nil {
		f.asked = append(f.asked, step.Partition)
		return false
	}
	f.used = true
	c.readLocally = true
	return true
}

func (f *followerReads) close() {
	if f.reader != nil {
		f.reader.Close()
	}
}
