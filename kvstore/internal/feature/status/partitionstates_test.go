package status_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// While Raft replays its log after a restart, the map can be older than the node's own join.
func TestANodeShowsItsWarningsBeforeTheMapHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a")
		a := storetest.Start(t, c, "a")["a"]
		a.Core.Engine.AddWarnings(func() []string { return []string{"a setting is wrong"} })
		c.Update(func(m *clusterkit.Map) {
			m.Nodes = nil
			m.Partitions = []clusterkit.Partition{{ID: "partition-0"}}
		})
		synctest.Wait()
		states, err := a.Status.PartitionStates(storetest.Context(t), false)
		if err != nil || !slices.Contains(states.Warnings, api.Warning{Node: "a", Message: "a setting is wrong"}) {
			t.Errorf("got %+v, %v", states, err)
		}
	})
}
