package command

import (
	"fmt"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

func TestABurstOfWritesLeavesNoMemoryBehind(t *testing.T) {
	const writes = 2 * keptKeys
	var p Pending
	for lsn := uint64(1); lsn <= writes; lsn++ {
		p.add(partition.Position{LSN: lsn}, []effect.Effect{{Key: fmt.Append(nil, lsn)}})
	}
	p.Committed(writes - 1)
	if _, pending, _ := p.last(fmt.Append(nil, writes)); !pending {
		t.Error("the last write is gone before its commit")
	}
	p.Committed(writes)
	if p.keys != nil {
		t.Error("the large map is kept")
	}
}
