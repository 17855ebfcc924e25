package state_test

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// branchWithoutN3 lets partition 0 continue after an entry, without the log of n3.
func branchWithoutN3(t *testing.T, m *topology.Map, lsn uint64) *topology.Map {
	t.Helper()
	p := &m.Partitions[0]
	compared := statetest.Without(p.Members, statetest.Member(t, p, "n3"))
	branch := &topology.Branch{LastEpoch: 1, LastLSN: lsn, Compared: compared}
	change := state.InSyncChange{Epoch: p.Epoch, Version: p.Version, InSync: compared, Branch: branch}
	return statetest.Apply(t, m, state.ChangeInSync{InSyncChange: change, Proposer: p.Primary})
}

func TestABranchReassignsTheUncomparedReplicasFromProtocol6On(t *testing.T) {
	for version, want := range map[int]bool{protocol.Branches - 1: false, protocol.Branches: true} {
		m := *statetest.ThreeNodes(t)
		m.Protocol = version
		before := &m.Partitions[0]
		after := &branchWithoutN3(t, &m, 7).Partitions[0]
		reassigned := !after.IsMember(statetest.Member(t, before, "n3"))
		if reassigned != want || (len(after.Branches) == 1) != want || !after.IsInSync(statetest.Member(t, before, "n2")) {
			t.Errorf("protocol %d: the partition is %+v", version, after)
		}
	}
}

func TestTheMapKeepsFewBranchesButTheEarliestPosition(t *testing.T) {
	m := statetest.ThreeNodes(t)
	for lsn := uint64(1); lsn <= 10; lsn++ {
		m = branchWithoutN3(t, m, lsn)
	}
	if branches := m.Partitions[0].Branches; len(branches) != 4 || branches[0].LastLSN != 1 || branches[3].LastLSN != 10 {
		t.Errorf("the branches are %+v", branches)
	}
}
