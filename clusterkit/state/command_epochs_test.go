package state_test

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
)

func TestRaisedEpochsKeepTheirPrimariesAndNeverFall(t *testing.T) {
	before := statetest.ThreeNodes(t)
	m := statetest.Apply(t, before, state.RaiseEpochs{Min: 1007})
	for i, p := range m.Partitions {
		if was := before.Partitions[i]; p.Epoch != 1007 || p.Primary != was.Primary || p.Version <= was.Version || was.Epoch == 1007 {
			t.Errorf("%+v has become %+v", was, p)
		}
	}
	for _, again := range []uint64{0, 7, 1007} {
		if next := statetest.Apply(t, m, state.RaiseEpochs{Min: again}); next != m {
			t.Errorf("epoch %d has changed the map", again)
		}
	}
}

func TestPartitionsThatAreAssignedLaterBeginAboveARaisedEpoch(t *testing.T) {
	m := statetest.Apply(t, statetest.NewMap(2, 1), state.RaiseEpochs{Min: 1007}, statetest.Register("n1", "s1", 1))
	if p := statetest.Settle(t, m).Partitions[1]; p.Epoch != 1008 || p.Primary != "n1" {
		t.Errorf("the partition is %+v", p)
	}
}
