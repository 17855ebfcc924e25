package state_test

import (
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// fourDisks returns four nodes with six replicas of size 50 each.
func fourDisks(t *testing.T) *diskWorld {
	t.Helper()
	return newDiskWorld(t, 3, slices.Repeat([]int64{50}, 8), "", "", "", "")
}

func TestLowNodeShedsJustEnoughAndGetsItBackWithRoom(t *testing.T) {
	w := fourDisks(t)
	balanced := w.plans()
	w.setFree("n1", lowMark-70)
	w.wantSettled()
	w.wantReplicas("n1", 4)

	w.setFree("n1", ampleMark+49)
	w.restart("n1")
	w.replan()
	w.wantSettled()
	w.wantReplicas("n1", 4)

	w.setFree("n1", ampleMark+50)
	w.wantSettled()
	w.wantReplicas("n1", 5)

	w.setFree("n1", plenty)
	w.wantSettled()
	if !w.hasPlans(balanced) {
		t.Errorf("the plan is %v, want %v", w.plans(), balanced)
	}
}

func TestNothingIsShed(t *testing.T) {
	sizes := slices.Repeat([]int64{10}, 8)
	for name, tc := range map[string]struct {
		zones []string
		free  []int64
	}{
		"at the low watermark":       {[]string{"", "", "", ""}, []int64{lowMark, plenty, plenty, plenty}},
		"without a spare node":       {[]string{"", "", ""}, []int64{0, plenty, plenty}},
		"if all disks fill together": {[]string{"", "", "", ""}, []int64{lowMark - 50, lowMark, lowMark + 50, ampleMark}},
		"if all disks are full":      {[]string{"", "", "", ""}, []int64{0, reserveMark, lowMark, lowMark + 9}},
		"into a zone with a replica": {[]string{"a", "a", "b", "b", "c", "c"}, []int64{0, lowMark, plenty, plenty, plenty, plenty}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newDiskWorld(t, 3, sizes, tc.zones...)
			for i, n := range w.m.Nodes {
				w.setFree(n.ID, tc.free[i])
			}
			if changed := w.replan(); changed > 0 {
				t.Errorf("%d partitions have changed: %v", changed, w.plans())
			}
		})
	}
}

func TestReplicaThatIsOutOfSyncIsShed(t *testing.T) {
	w := fourDisks(t)
	for i, p := range w.m.Partitions {
		if member, ok := p.MemberOf("n1"); ok {
			w.apply(state.RebuildReplica{RebuildReplicaRequest: state.RebuildReplicaRequest{Partition: i, Epoch: p.Epoch, Member: member}})
		}
	}
	w.setFree("n1", 0)
	w.wantSettled()
	w.wantReplicas("n1", 2)
}

// Each of the two nodes needs the space of a partition that the other cannot catch up on.
func TestTwoFullNodesDoNotWaitForEachOther(t *testing.T) {
	w := newDiskWorld(t, 3, []int64{200, 200}, "", "", "")
	for i := range w.m.Partitions {
		for _, id := range []string{"n1", "n2"} {
			p := &w.m.Partitions[i]
			member := statetest.Member(t, p, id)
			w.apply(state.RebuildReplica{RebuildReplicaRequest: state.RebuildReplicaRequest{Partition: i, Epoch: p.Epoch, Member: member}})
		}
	}
	w.setFree("n1", 0)
	w.setFree("n2", 0)
	w.join("", plenty)
	w.wantSettled()
	w.wantReplicas("n1", 1)
	w.wantReplicas("n2", 1)
}

func TestJoinGivesASmallDiskWhatFits(t *testing.T) {
	w := newDiskWorld(t, 3, slices.Repeat([]int64{50}, 8), "", "", "")
	small := w.join("", lowMark+120)
	w.replan()
	w.wantSettled()
	w.wantReplicas(small, 2)
	if len(w.copies) != 2 {
		t.Errorf("the copies were %v, want only those to %s", w.copies, small)
	}
}

func TestJoinBalancesDisksThatAreAllLow(t *testing.T) {
	w := newDiskWorld(t, 3, slices.Repeat([]int64{1}, 8), "", "", "")
	for _, n := range w.m.Nodes {
		w.setFree(n.ID, lowMark-50)
	}
	added := w.join("", lowMark-50)
	w.replan()
	w.wantSettled()
	w.wantReplicas(added, 6)
}

func TestLostReplicasGoToNodesWithRoom(t *testing.T) {
	for name, lose := range map[string]func(*diskWorld){
		"drain":          func(w *diskWorld) { w.apply(state.Drain{Node: "n5", Drain: true}) },
		"re-replication": func(w *diskWorld) { w.m = statetest.Lose(w.m, w.t, "n5") },
	} {
		t.Run(name, func(t *testing.T) {
			roomy := newDiskWorld(t, 3, slices.Repeat([]int64{50}, 20), "", "", "", "", "")
			lose(roomy)
			roomy.replan()
			roomy.wantSettled()

			w := newDiskWorld(t, 3, slices.Repeat([]int64{50}, 20), "", "", "", "", "")
			w.setFree("n1", lowMark+10)
			lose(w)
			w.replan()
			w.wantSettled()
			w.wantReplicas("n1", 12)
			if len(w.copies) > len(roomy.copies) {
				t.Errorf("%d copies replace the replicas, and %d if all disks have room", len(w.copies), len(roomy.copies))
			}
		})
	}
}

func TestSubstituteGoesToANodeWithRoom(t *testing.T) {
	w := newDiskWorld(t, 2, []int64{50}, "", "", "", "")
	planned := w.plans()[0]
	spare := slices.DeleteFunc([]string{"n1", "n2", "n3", "n4"}, func(id string) bool { return slices.Contains(planned, id) })
	w.setFree(spare[0], lowMark)
	m := statetest.Lose(w.m, t, planned[1])
	var shortages state.Shortages
	shortages.Substitutes(m, 0)
	if steps := shortages.Substitutes(m, state.SubstituteAfter); len(steps) != 1 || steps[0].Learner != spare[1] {
		t.Errorf("the steps are %+v, want a learner on %s", steps, spare[1])
	}
}

func TestNodeThatHasShedEverythingIsStillAwaited(t *testing.T) {
	w := newDiskWorld(t, 3, slices.Repeat([]int64{1}, 8), "", "", "", "")
	w.setFree("n1", 0)
	w.wantSettled()
	w.wantReplicas("n1", 0)
	if nodes := state.Placeable(statetest.Lose(w.m, t, "n1"), state.Attendance{Awaited: []string{"n1"}}); len(nodes) != 4 {
		t.Errorf("a restart changes the nodes of the plan to %v", nodes)
	}
}

func TestPauseHoldsSheddingBack(t *testing.T) {
	w := fourDisks(t)
	w.apply(state.Pause{Paused: true})
	w.setFree("n1", lowMark-1)
	w.replan()
	w.wantSettled()
	w.wantReplicas("n1", 6)

	w.apply(state.Pause{})
	w.wantSettled()
	w.wantReplicas("n1", 5)
}

func TestManualMoveToALowNodeStaysUntilItIsFull(t *testing.T) {
	w := newDiskWorld(t, 1, []int64{10}, "", "")
	from := w.plans()[0][0]
	to := map[string]string{"n1": "n2", "n2": "n1"}[from]
	w.setFree(to, reserveMark-1)
	w.apply(state.Relocate{Relocation: state.Relocation{From: from, To: to}, Desired: []string{from}})
	w.settle()
	if len(w.m.Moves()) == 0 {
		t.Fatal("the move does not wait for space")
	}

	w.setFree(to, lowMark-1)
	w.wantSettled()
	w.wantReplicas(to, 1)

	w.setFree(to, reserveMark-1)
	w.wantSettled()
	w.wantReplicas(to, 0)
}

func TestDiversionYieldsToAConcurrentManualMove(t *testing.T) {
	w := newDiskWorld(t, 1, []int64{10}, "", "", "")
	from := w.plans()[0][0]
	w.setFree(from, 0)
	changes := state.Divert(w.m, state.Placeable(w.m, state.Attendance{}))
	others := slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(id string) bool { return id == from || id == changes[0].Nodes[0] })
	w.apply(state.Relocate{Relocation: state.Relocation{From: from, To: others[0]}, Desired: []string{from}})
	w.apply(state.Plan{Term: statetest.Term, Desired: changes})
	w.wantSettled()
	w.wantReplicas(others[0], 1)
}

func TestInvalidDiskReportsAreRejected(t *testing.T) {
	m := statetest.ThreeNodes(t)
	for name, tc := range map[string]struct {
		change func(*state.ReportDisk)
		want   error
	}{
		"valid":             {func(*state.ReportDisk) {}, nil},
		"another session":   {func(c *state.ReportDisk) { c.Session.Incarnation++ }, fault.ErrStale},
		"unknown partition": {func(c *state.ReportDisk) { c.Usage.Replicas = map[int]int64{1: 1} }, fault.ErrBadRequest},
		"negative size":     {func(c *state.ReportDisk) { c.Usage.Replicas = map[int]int64{0: -1} }, fault.ErrBadRequest},
		"overflow":          {func(c *state.ReportDisk) { c.Usage.Free = 1 << 62 }, fault.ErrBadRequest},
		"no hysteresis":     {func(c *state.ReportDisk) { c.Usage.Ample = lowMark }, fault.ErrBadRequest},
	} {
		report := state.ReportDisk{
			Session: state.Session{Node: "n1", Incarnation: 1},
			Usage:   topology.DiskUsage{Store: "s1", Reserve: reserveMark, Low: lowMark, Ample: ampleMark},
		}
		tc.change(&report)
		if _, result := state.Apply(report, m, statetest.Term); !errors.Is(result.Err(), tc.want) {
			t.Errorf("%s: %v, want %v", name, result.Err(), tc.want)
		}
	}
}

// drawDiskWorld returns a balanced cluster with partitions of unequal size, and then fills some disks.
func drawDiskWorld(t *testing.T, r *rapid.T) (w *diskWorld, balanced [][]string) {
	t.Helper()
	zones := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c"}), 3, 7).Draw(r, "zones")
	sizes := rapid.SliceOfN(rapid.Int64Range(0, 400), 1, 16).Draw(r, "sizes")
	w = newDiskWorld(t, rapid.IntRange(1, 3).Draw(r, "replicas"), sizes, zones...)
	for _, n := range w.m.Nodes {
		w.setFree(n.ID, rapid.Int64Range(0, 1500).Draw(r, "free"))
	}
	return w, w.plans()
}

// lagFor runs some steps in which copies, reports and reclaimed space are late.
func (w *diskWorld) lagFor(r *rapid.T, steps int, check func()) {
	w.lags = func() bool { return rapid.Bool().Draw(r, "lags") }
	for range steps {
		w.step()
		check()
	}
}

func (w *diskWorld) zonesOf(nodes []string) int {
	zones := map[string]bool{}
	for _, id := range nodes {
		zones[w.m.Node(id).Zone] = true
	}
	return len(zones)
}

func TestSheddingSettlesWithoutOscillation(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		w, balanced := drawDiskWorld(t, r)
		floor := map[string]int64{}
		for _, n := range w.m.Nodes {
			floor[n.ID] = min(w.free(n.ID), lowMark)
		}
		check := func() {
			for id, least := range floor {
				if free := w.free(id) - w.garbage[id]; free < least {
					r.Fatalf("%s was pushed to %d free", id, free)
				}
			}
			for i, plan := range w.plans() {
				if w.zonesOf(plan) < w.zonesOf(balanced[i]) {
					r.Fatalf("partition %d is on %v, in fewer zones than on %v", i, plan, balanced[i])
				}
			}
		}
		w.lagFor(r, 10, check)
		w.settle()
		check()
		for what, times := range w.copies {
			if times > 1 {
				r.Fatalf("%d copies of %s", times, what)
			}
		}
		if moves, changed := w.m.Moves(), w.replan(); len(moves) > 0 || changed > 0 {
			r.Fatalf("%+v are stuck, and a new leader changes %d partitions", moves, changed)
		}

		for _, n := range w.m.Nodes {
			w.setFree(n.ID, plenty)
		}
		w.settle()
		if !w.hasPlans(balanced) {
			r.Fatalf("with room, the plan is %v, want %v", w.plans(), balanced)
		}
	})
}

func TestSheddingSettlesAfterOperatorCommands(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		w, _ := drawDiskWorld(t, r)
		for range 4 {
			w.lagFor(r, 2, func() {})
			id := rapid.SampledFrom(w.m.Nodes).Draw(r, "node").ID
			p := rapid.SampledFrom(w.m.Partitions).Draw(r, "partition")
			command := rapid.SampledFrom([]state.Command{
				state.Drain{Node: id, Drain: !w.m.Node(id).Draining},
				state.SetWeight{Node: id, Weight: 3},
				state.Relocate{Partition: p.Index, Relocation: state.Relocation{From: p.Desired[0], To: id}, Desired: p.Desired},
				state.CancelMoves{},
			}).Draw(r, "command")
			w.m, _ = state.Apply(command, w.m, statetest.Term) // it may be rejected
			w.apply(state.Pause{})
			w.replan()
		}
		w.settle()
		if changed := w.replan(); changed > 0 {
			r.Fatalf("a new leader changes %d partitions", changed)
		}

		for _, n := range w.m.Nodes {
			w.setFree(n.ID, plenty)
		}
		w.settle()
		for _, p := range w.m.Partitions {
			if len(p.Diverted) > 0 || !topology.Settled(w.m, &p) {
				r.Fatalf("with room, %+v", p)
			}
		}
	})
}
