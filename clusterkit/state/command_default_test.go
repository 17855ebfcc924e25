package state_test

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

func TestOnlyAClusterThatNeverChoseGetsTheDefaultMinInSync(t *testing.T) {
	byDefault, keepOne := state.ResolveMinInSync{}, state.ResolveMinInSync{KeepOne: true}
	for name, tt := range map[string]struct {
		protocol, minInSync int
		commands            []state.Command
		want                int
		origin              topology.Origin
	}{
		"never chosen":               {7, 1, []state.Command{byDefault}, 2, topology.OriginDefault},
		"during the upgrade":         {6, 1, []state.Command{byDefault, state.SetMinInSync{MinInSync: 1}}, 1, ""},
		"a higher number":            {7, 3, []state.Command{keepOne, byDefault}, 3, topology.OriginChosen},
		"a node has the option 1":    {7, 1, []state.Command{keepOne, byDefault}, 1, topology.OriginChosen},
		"that node is late":          {7, 1, []state.Command{byDefault, keepOne, byDefault}, 1, topology.OriginChosen},
		"an operator has set 1":      {7, 1, []state.Command{state.SetMinInSync{MinInSync: 1}, byDefault}, 1, topology.OriginChosen},
		"an operator has set 2 then": {7, 1, []state.Command{byDefault, state.SetMinInSync{MinInSync: 2}, keepOne}, 2, topology.OriginChosen},
	} {
		m := statetest.NewMap(1, 3)
		m.Protocol, m.Config.MinInSync = tt.protocol, tt.minInSync
		plan := state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Nodes: []string{"n1", "n2", "n3"}}}}
		m = statetest.Apply(t, m, statetest.Register("n1", "s1", 1), statetest.Register("n2", "s2", 1), statetest.Register("n3", "s3", 1), plan)
		m = statetest.Apply(t, m, tt.commands...)
		if m.Config.MinInSync != tt.want || m.Config.PendingMinInSync != 0 || m.MinInSyncOrigin != tt.origin {
			t.Errorf("%s: %+v with the origin %q", name, m.Config, m.MinInSyncOrigin)
		}
	}
}
