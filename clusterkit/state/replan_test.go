package state_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

func joinOf(node int) state.Register {
	return statetest.Register(fmt.Sprint("n", node), fmt.Sprint("s", node), 1)
}

// balancedMap returns a settled cluster with three replicas of each partition.
func balancedMap(t *testing.T, nodes, partitions int) *topology.Map {
	m := statetest.NewMap(partitions, 3)
	for i := range nodes {
		m = statetest.Apply(t, m, joinOf(i+1))
	}
	return statetest.Settle(t, m)
}

// startMoves applies commands, plans, and assigns the first new replicas.
func startMoves(t *testing.T, m *topology.Map, commands ...state.Command) *topology.Map {
	t.Helper()
	m = statetest.Apply(t, m, commands...)
	changes, err := state.Replan(m, state.Placeable(m, state.Attendance{}))
	if err != nil {
		t.Fatal(err)
	}
	m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: changes})
	return statetest.Apply(t, m, state.Move{Term: statetest.Term, Steps: state.NextMoves(m, state.Attendance{})})
}

// finishCopies completes up to limit copies that no pause holds back.
func finishCopies(t *testing.T, m *topology.Map, limit int) *topology.Map {
	for _, p := range m.Partitions {
		for _, member := range p.Members {
			if limit > 0 && m.Present(member) && !p.IsInSync(member) && !topology.CopiesPaused(m, &p) {
				m = statetest.Apply(t, m, state.Acknowledge{Partition: p.Index, Member: member})
				limit--
			}
		}
	}
	return m
}

func copiesBetween(before, after *topology.Map) (count int) {
	for i, p := range after.Partitions {
		for _, member := range p.InSync {
			if !before.Partitions[i].IsInSync(member) {
				count++
			}
		}
	}
	return count
}

// replicaSets counts the different sets of planned nodes.
func replicaSets(m *topology.Map) int {
	sets := map[string]bool{}
	for _, p := range m.Partitions {
		sets[fmt.Sprint(slices.Sorted(slices.Values(p.Desired)))] = true
	}
	return len(sets)
}

func TestAnUndoMovesBackOnlyWhatHasMoved(t *testing.T) {
	for name, change := range map[string]struct{ do, undo state.Command }{
		"drain":  {state.Drain{Node: "n4", Drain: true}, state.Drain{Node: "n4"}},
		"weight": {state.SetWeight{Node: "n4", Weight: 5}, state.SetWeight{Node: "n4", Weight: 1}},
		"factor": {state.SetReplicationFactor{ReplicationFactor: 4}, state.SetReplicationFactor{ReplicationFactor: 3}},
		"join":   {joinOf(9), state.Drain{Node: "n9", Drain: true}},
	} {
		for nodes := 4; nodes <= 8; nodes++ {
			for _, partitions := range []int{7, 16, 64} {
				for finished := range 4 {
					m := startMoves(t, balancedMap(t, nodes, partitions), change.do)
					m = startMoves(t, finishCopies(t, m, finished))
					undone := statetest.Settle(t, statetest.Apply(t, m, change.undo))
					if copies := copiesBetween(m, undone); copies > finished {
						t.Errorf("%s on %d nodes with %d partitions: %d copies undo %d", name, nodes, partitions, copies, finished)
					}
				}
			}
		}
	}
}

func TestAPauseHoldsBackNoRepair(t *testing.T) {
	lose := state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n1", Incarnation: 1}}}
	pause := state.Pause{Paused: true}
	for name, story := range map[string]struct {
		nodes    int
		commands []state.Command
	}{
		"a dead node":                  {4, []state.Command{pause, lose}},
		"a new disk":                   {3, []state.Command{pause, lose, statetest.Register("n1", "new", 2)}},
		"a join after a death":         {3, []state.Command{pause, lose, joinOf(4)}},
		"a join after a removal":       {3, []state.Command{pause, lose, state.Remove{Node: "n1"}, joinOf(4)}},
		"a cancel during the repair":   {4, []state.Command{lose, state.CancelMoves{}}},
		"paused copies fill all slots": {6, []state.Command{joinOf(7), pause, lose}},
		"a death during a drain":       {6, []state.Command{state.Drain{Node: "n2", Drain: true}, pause, lose}},
	} {
		t.Run(name, func(t *testing.T) {
			const partitions = 128
			m := balancedMap(t, story.nodes, partitions)
			for _, command := range story.commands {
				m = startMoves(t, m, command)
			}
			for before := (*topology.Map)(nil); m != before; {
				before = m
				m = startMoves(t, finishCopies(t, m, partitions))
			}
			if health := m.Health(); health.UnderReplicated+health.Unavailable > 0 {
				t.Errorf("%+v", health)
			}
		})
	}
}

func TestAnUndoHalfwayRestoresTheTeams(t *testing.T) {
	for name, change := range map[string]struct{ do, undo state.Command }{
		"drain":  {state.Drain{Node: "n6", Drain: true}, state.Drain{Node: "n6"}},
		"weight": {state.SetWeight{Node: "n1", Weight: 3}, state.SetWeight{Node: "n1", Weight: 1}},
		"factor": {state.SetReplicationFactor{ReplicationFactor: 4}, state.SetReplicationFactor{ReplicationFactor: 3}},
		"join":   {joinOf(13), state.Drain{Node: "n13", Drain: true}},
	} {
		for _, nodes := range []int{6, 9, 12} {
			for _, rounds := range []int{1, 2, 4, 6} {
				const finishedInRound = 3
				m := startMoves(t, balancedMap(t, nodes, 48), change.do)
				for range rounds {
					m = startMoves(t, startMoves(t, finishCopies(t, m, finishedInRound)))
				}
				undone := statetest.Settle(t, statetest.Apply(t, m, change.undo))
				copies, finished := copiesBetween(m, undone), rounds*finishedInRound
				if sets := replicaSets(undone); sets != nodes/3 || copies > finished {
					t.Errorf("%s on %d nodes: %d copies undo %d, and leave %d replica sets", name, nodes, copies, finished, sets)
				}
			}
		}
	}
}

func TestAnUndoBeforeAnyCopyCostsNoMoreThanTheDirectWay(t *testing.T) {
	for factor := 2; factor <= 3; factor++ {
		for nodes := 5; nodes <= 7; nodes++ {
			// Each bit says whether the cluster settles after a join, which decides where the replicas are.
			for settles := range 1 << (nodes - 2) {
				m := statetest.NewMap(10, factor)
				for i := range nodes {
					if m = statetest.Apply(t, m, joinOf(i+1)); (settles<<1)&(1<<i) != 0 || i == nodes-1 {
						m = statetest.Settle(t, m)
					}
				}
				wrong, right := fmt.Sprint("n", nodes), fmt.Sprint("n", nodes-1)
				direct := statetest.Settle(t, statetest.Apply(t, m, state.Drain{Node: right, Drain: true}))
				detour := startMoves(t, m, state.Drain{Node: wrong, Drain: true})
				detour = startMoves(t, detour, state.Drain{Node: right, Drain: true})
				detour = statetest.Settle(t, statetest.Apply(t, detour, state.Drain{Node: wrong}))
				if got, enough := copiesBetween(m, detour), copiesBetween(m, direct); got > enough {
					t.Errorf("%d nodes, factor %d, joins %b: %d copies, but %d are enough", nodes, factor, settles, got, enough)
				}
			}
		}
	}
}

// joinInZone is the join of a node to one of three zones, in turn.
func joinInZone(node int) state.Register {
	join := joinOf(node)
	join.Node.Zone = fmt.Sprint("zone", node%3)
	return join
}

func threeZones(t *testing.T) *topology.Map {
	return statetest.Settle(t, statetest.Apply(t, statetest.NewMap(128, 3), joinInZone(1), joinInZone(2), joinInZone(3)))
}

func TestNodesThatJoinBeforeAnyCopyFormTeamsInEveryOrder(t *testing.T) {
	three := threeZones(t)
	for seed := range uint64(16) {
		random := rand.New(rand.NewPCG(seed, 1))
		m := three
		for _, i := range random.Perm(9) {
			m = statetest.Apply(t, m, joinInZone(4+i))
			if random.IntN(2) == 0 { // otherwise the leader sees this join together with the next one
				m = startMoves(t, m)
			}
		}
		if sets := replicaSets(startMoves(t, m)); sets != 4 {
			t.Errorf("seed %d: 12 nodes have %d replica sets", seed, sets)
		}
	}
}

func TestNodesThatJoinOneByOneFormTeamsAtEveryPace(t *testing.T) {
	three := threeZones(t)
	for seed := range uint64(16) {
		random := rand.New(rand.NewPCG(seed, 1))
		m := three
		for node := 4; node <= 12; node++ {
			m = startMoves(t, m, joinInZone(node))
			if sets := replicaSets(m); node%3 == 0 && sets != node/3 {
				t.Errorf("seed %d: %d nodes have %d replica sets", seed, node, sets)
			}
			for range random.IntN(4) {
				m = startMoves(t, finishCopies(t, m, random.IntN(40)))
			}
		}
	}
}
