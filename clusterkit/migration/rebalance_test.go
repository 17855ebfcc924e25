package migration_test

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// spreading has four partitions on a. b has partition 0 by now, and gets 1 and 2. c gets 3, and d is down.
func spreading() *topology.Map {
	a, b := topology.Member{Node: "a"}, topology.Member{Node: "b"}
	return &topology.Map{
		Nodes: []topology.Node{{ID: "a", Alive: true}, {ID: "b", Alive: true}, {ID: "c", Alive: true}, {ID: "d"}},
		Partitions: []topology.Partition{
			{Members: []topology.Member{a, b}, InSync: []topology.Member{a, b}, Desired: []string{"a", "b", "d"}},
			{Members: []topology.Member{a, b}, InSync: []topology.Member{a}, Desired: []string{"a", "b"}},
			{Members: []topology.Member{a}, InSync: []topology.Member{a}, Desired: []string{"a", "b"}},
			{Members: []topology.Member{a}, InSync: []topology.Member{a}, Desired: []string{"a", "c"}},
		},
	}
}

func TestARebalanceIncludesCompleteRunningAndQueuedCopies(t *testing.T) {
	copies := map[int]migration.Amount{0: {Bytes: 1000}, 1: {Bytes: 500, Left: 1500}}
	for name, tc := range map[string]struct {
		limit int64
		sizes map[int]uint64
		want  migration.Rebalance
	}{
		"sizes from the average copy": {want: migration.Rebalance{Total: 6000, ETA: 45}},
		"known sizes":                 {sizes: map[int]uint64{1: 1, 2: 100, 3: 400}, want: migration.Rebalance{Total: 3500, ETA: 20}},
		"a limit that is not reached": {limit: migration.DefaultBytesPerSecond, want: migration.Rebalance{Total: 6000, ETA: 45}},
		"a limit that was just set":   {limit: 10, want: migration.Rebalance{Total: 6000, ETA: 300, Throttle: 10}},
	} {
		tc.want.Copies, tc.want.TotalCopies, tc.want.Bytes, tc.want.Rate = 1, 4, 1500, 100
		got := migration.Overall(spreading(), map[string]migration.Intake{"b": {Copies: copies, Rate: 100, Limit: tc.limit}}, tc.sizes)
		if *got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, *got, tc.want)
		}
	}
}

func TestATallyLastsUntilNoRunningNodeHasAPendingCopy(t *testing.T) {
	var tally migration.Tally
	tally.Add(0, 600, 400)
	tally.Add(0, 400, 0)
	m := spreading()
	tally.Follow(m)
	if got := tally.Intake(migration.Defaults()).Copies[0]; got != (migration.Amount{Bytes: 1000}) {
		t.Errorf("during the rebalance: %+v", got)
	}
	m.Partitions = m.Partitions[:1]
	tally.Follow(m)
	if got := tally.Intake(migration.Defaults()); len(got.Copies) > 0 || migration.Overall(m, nil, nil) != nil {
		t.Errorf("after the rebalance: %+v", got)
	}
}
