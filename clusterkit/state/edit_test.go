package state_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// TestNobodyElectsAStoppingNode stops n1 and n2 at the same time.
func TestNobodyElectsAStoppingNode(t *testing.T) {
	m := statetest.Apply(t, statetest.ThreeNodes(t), state.PrepareStop{Session: state.Session{Node: "n1", Incarnation: 1}}, state.PrepareStop{Session: state.Session{Node: "n2", Incarnation: 1}})
	if _, verdict := state.Apply(state.PrepareStop{Session: state.Session{Node: "n3", Incarnation: 7}}, m, statetest.Term); !errors.Is(verdict.Err(), fault.ErrStale) {
		t.Errorf("a session that is not open: %v", verdict.Err())
	}
	if p := m.Partitions[0]; p.Primary != "n1" {
		t.Errorf("the primary changed to %s before the session ended", p.Primary)
	}
	stopped := statetest.Apply(t, m, state.EndSession{Sessions: []state.Session{{Node: "n1", Incarnation: 1}}})
	if p := stopped.Partitions[0]; p.Primary != "n3" || stopped.Node("n1").Stopping {
		t.Errorf("%s was elected; n1: %+v", p.Primary, stopped.Node("n1"))
	}
	last := statetest.Apply(t, stopped, state.EndSession{Sessions: []state.Session{{Node: "n3", Incarnation: 1}}})
	if p := last.Partitions[0]; p.Primary != "n2" {
		t.Errorf("with nobody else left %q was elected, not n2", p.Primary)
	}
	if m = statetest.Apply(t, m, statetest.Register("n1", "s1", 2)); m.Node("n1").Stopping {
		t.Error("a node that has started again is said to stop")
	}
}

func TestFailoverTakesAPresentInSyncCopyInANewEpoch(t *testing.T) {
	m := statetest.ThreeNodes(t)
	before := m.Partitions[0]
	m = statetest.Apply(t, m, state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n1", Incarnation: 1}}})
	after := m.Partitions[0]
	if after.Primary != "n2" || after.Epoch != before.Epoch+1 || after.Version <= before.Version {
		t.Fatalf("after the primary was lost: %+v", after)
	}
	if len(after.InSync) != 3 {
		t.Fatalf("an application that replicates by itself decides the in-sync set, got %+v", after.InSync)
	}
	m = statetest.Apply(t, m,
		state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n2", Incarnation: 1}}},
		state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n3", Incarnation: 1}}})
	waiting := m.Partitions[0]
	if waiting.Primary != "n3" || m.Node("n3").Alive {
		t.Fatalf("with nobody left the partition waits under its last primary, got %+v", waiting)
	}
	m = statetest.Apply(t, m, statetest.Register("n2", "s2", 2))
	if p := m.Partitions[0]; p.Primary != "n2" || p.Epoch != waiting.Epoch+1 {
		t.Fatalf("any present in-sync copy takes over, got %+v", p)
	}
}

func TestRestartNeedsANewEpoch(t *testing.T) {
	m := statetest.ThreeNodes(t)
	epoch := m.Partitions[0].Epoch
	m = statetest.Apply(t, m, statetest.Register("n1", "s1", 2))
	if p := m.Partitions[0]; p.Epoch != epoch+1 || p.Primary != "n1" {
		t.Fatalf("after a quick restart of the primary: %+v", p)
	}
}

func TestLateRegistrationEndsNoSession(t *testing.T) {
	m := statetest.Apply(t, statetest.ThreeNodes(t), statetest.Register("n1", "s1", 2))
	for _, incarnation := range []uint64{1, 2} {
		next, verdict := state.Apply(statetest.Register("n1", "s1", incarnation), m, statetest.Term)
		if next != m {
			t.Errorf("incarnation %d changed the map", incarnation)
		}
		if verdict.Incarnation != 2 {
			t.Errorf("incarnation %d was answered with %d, want 2", incarnation, verdict.Incarnation)
		}
	}
	if _, verdict := state.Apply(statetest.Register("n1", "other", 3), m, statetest.Term); verdict.Code != fault.CodeConflict {
		t.Errorf("another store of a live node was answered with %q", verdict.Code)
	}
}

func TestLostStoreLeavesEverySet(t *testing.T) {
	m := statetest.Apply(t, statetest.ThreeNodes(t), state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n1", Incarnation: 1}}}, statetest.Register("n1", "new", 2))
	p := m.Partitions[0]
	if _, ok := p.MemberOf("n1"); ok || len(p.InSync) != 2 || p.Primary != "n2" {
		t.Fatalf("after n1 came back with an empty disk: %+v", p)
	}
}

func TestLastCopyOnALostDisk(t *testing.T) {
	m := statetest.Apply(t, statetest.NewMap(1, 1), statetest.Register("n1", "s1", 1),
		state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1"}}}},
		state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n1", Incarnation: 1}}}, statetest.Register("n1", "new", 2))
	p := m.Partitions[0]
	if p.Primary != "" || len(p.InSync) != 1 || p.InSync[0].Store != "s1" {
		t.Fatalf("an empty disk must not become the primary: %+v", p)
	}
	m = statetest.Apply(t, m, state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n1", Incarnation: 2}}}, statetest.Register("n1", "s1", 3))
	if got := m.Partitions[0]; got.Primary != "n1" || got.Epoch <= p.Epoch {
		t.Fatalf("after the disk was found again: %+v", got)
	}
}

func TestTransferFallsBackToAnyCopy(t *testing.T) {
	m := statetest.Apply(t, statetest.ThreeNodes(t), state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n3", Incarnation: 1}}})
	epoch := m.Partitions[0].Epoch
	req := state.Transfer{TransferRequest: state.TransferRequest{Partition: 0, Epoch: epoch, From: "n1", To: "n3"}}
	next := statetest.Apply(t, m, req)
	if p := next.Partitions[0]; p.Primary == "n3" || p.Primary == "" || p.Epoch != epoch+1 {
		t.Fatalf("transfer to a dead node: %+v", p)
	}
	if again, verdict := state.Apply(req, next, statetest.Term); again != next || verdict.Code != fault.CodeStale {
		t.Fatalf("repeated transfer: %+v", verdict)
	}
	to := state.Transfer{TransferRequest: state.TransferRequest{Partition: 0, Epoch: epoch, From: "n1", To: "n2"}}
	if p := statetest.Apply(t, m, to).Partitions[0]; p.Primary != "n2" {
		t.Fatalf("transfer to n2: %+v", p)
	}
}

func TestInSyncChanges(t *testing.T) {
	m := statetest.ThreeNodes(t)
	p := m.Partitions[0]
	shrunk := statetest.Apply(t, m, state.ChangeInSync{InSyncChange: state.InSyncChange{Epoch: p.Epoch, Version: p.Version, InSync: p.InSync[:2]}})
	now := shrunk.Partitions[0]
	change := func(proposer string, epoch, version uint64, set ...topology.Member) state.ChangeInSync {
		return state.ChangeInSync{InSyncChange: state.InSyncChange{Epoch: epoch, Version: version, InSync: set}, Proposer: proposer}
	}
	stranger := topology.Member{Node: "n3", Store: "s3", Incarnation: 99}
	tests := []struct {
		name   string
		change state.ChangeInSync
		want   fault.Code
	}{
		{"the primary adds a member", change("n1", now.Epoch, now.Version, p.InSync...), fault.CodeOK},
		{"another node cannot add", change("n2", now.Epoch, now.Version, p.InSync...), fault.CodeStale},
		{"without a proposer nothing is added", change("", now.Epoch, now.Version, p.InSync...), fault.CodeStale},
		{"anyone removes", change("", now.Epoch, now.Version, now.InSync[0]), fault.CodeOK},
		{"older version", change("n1", now.Epoch, now.Version-1, now.InSync[0]), fault.CodeStale},
		{"older epoch", change("n1", now.Epoch-1, now.Version, now.InSync[0]), fault.CodeStale},
		{"empty", change("n1", now.Epoch, now.Version), fault.CodeStale},
		{"without the primary", change("n1", now.Epoch, now.Version, now.InSync[1]), fault.CodeStale},
		{"another incarnation", change("n1", now.Epoch, now.Version, now.InSync[0], stranger), fault.CodeStale},
		{"twice the same", change("n1", now.Epoch, now.Version, now.InSync[0], now.InSync[0]), fault.CodeStale},
		{"no such partition", state.ChangeInSync{InSyncChange: state.InSyncChange{Partition: 9}}, fault.CodeStale},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			next, verdict := state.Apply(tt.change, shrunk, statetest.Term)
			if verdict.Code != tt.want {
				t.Fatalf("got %q (%s), want %q", verdict.Code, verdict.Message, tt.want)
			}
			if changed := next != shrunk; changed != (tt.want == fault.CodeOK) {
				t.Fatalf("changed is %v", changed)
			}
		})
	}
}

func TestDroppedCopiesAreCopiedAnew(t *testing.T) {
	m := statetest.ThreeNodes(t)
	before, _ := m.Partitions[0].MemberOf("n2")
	m = statetest.Apply(t, m, state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n2", Incarnation: 1}}, DropCopies: true})
	p := m.Partitions[0]
	after, _ := p.MemberOf("n2")
	if p.IsInSync(after) || after.Incarnation == before.Incarnation {
		t.Fatalf("n2 died: %+v", p)
	}
	m = statetest.Apply(t, m, statetest.Register("n2", "s2", 2))
	if _, verdict := state.Apply(state.Acknowledge{Member: before}, m, statetest.Term); verdict.Code != fault.CodeStale {
		t.Fatalf("an acknowledgement from before the death was answered with %q", verdict.Code)
	}
	m = statetest.Apply(t, m, state.Acknowledge{Member: after})
	if !m.Partitions[0].IsInSync(after) {
		t.Fatalf("after the acknowledgement: %+v", m.Partitions[0])
	}
}

func TestDamagedCopiesAreCopiedAnew(t *testing.T) {
	m := statetest.ThreeNodes(t)
	p := m.Partitions[0] // on n1, n2 and n3; n1 is the primary
	damaged := func(m *topology.Map, node string) state.RebuildReplica {
		p := m.Partitions[0]
		c, _ := p.MemberOf(node)
		return state.RebuildReplica{RebuildReplicaRequest: state.RebuildReplicaRequest{Epoch: p.Epoch, Member: c}}
	}
	before, _ := p.MemberOf("n2")
	req := damaged(m, "n2")
	m = statetest.Apply(t, m, req)
	after, ok := m.Partitions[0].MemberOf("n2")
	if !ok || after.Incarnation == before.Incarnation || len(m.Partitions[0].InSync) != 2 || m.Partitions[0].IsInSync(after) || m.Partitions[0].Epoch != p.Epoch {
		t.Fatalf("the copy of n2 is damaged: %+v", m.Partitions[0])
	}
	if next, verdict := state.Apply(req, m, statetest.Term); next != m || verdict.Code != fault.CodeStale {
		t.Errorf("a repeated request: %+v", verdict)
	}
	m = statetest.Apply(t, m, damaged(m, "n1"))
	if p := m.Partitions[0]; p.Primary != "n3" || p.Epoch != req.Epoch+1 || len(p.InSync) != 1 {
		t.Fatalf("the copy of the primary is damaged: %+v", p)
	}
	old := damaged(m, "n1")
	old.Epoch--
	for name, c := range map[string]state.RebuildReplica{"the last complete copy": damaged(m, "n3"), "an older epoch": old} {
		if next, verdict := state.Apply(c, m, statetest.Term); next != m || verdict.Code != fault.CodeStale {
			t.Errorf("%s: %+v", name, verdict)
		}
	}
	statetest.Apply(t, m, damaged(m, "n2")) // also a learner
}

func TestDecisionsOfAnEarlierTermAreRefused(t *testing.T) {
	m := statetest.ThreeNodes(t)
	late := uint64(statetest.Term - 1)
	for _, c := range []state.Command{
		state.Renew{Term: late, Sessions: []state.Session{{Node: "n1", Incarnation: 1}}},
		state.EndSession{Term: late, Sessions: []state.Session{{Node: "n1", Incarnation: 1}}},
		state.Plan{Term: late, Desired: []state.PlannedNodes{{Nodes: []string{"n2"}}}},
		state.Move{Term: late, Steps: []state.Step{{Epoch: 1, Version: 1, Release: m.Partitions[0].Members[2]}}},
	} {
		if next, verdict := state.Apply(c, m, statetest.Term); next != m || verdict.Code == fault.CodeOK {
			t.Errorf("%T: verdict %+v, changed %v", c, verdict, next != m)
		}
	}
}

// TestInvariants applies random commands. Most of them are based on a map that
// is a few steps old. It checks the invariants on every new map.
func TestInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := statetest.NewMap(3, 3)
		history := []*topology.Map{m}
		gone := make(map[string]bool)
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			base := history[max(0, len(history)-1-rapid.IntRange(0, 3).Draw(t, "age"))]
			c := drawCommand(t, base)
			encoded, err := state.Encode(c)
			if err != nil {
				t.Fatal(err)
			}
			if c, err = state.Decode(encoded); err != nil {
				t.Fatal(err)
			}
			before := statetest.JSON(m)
			next, _ := state.Apply(c, m, statetest.Term)
			if string(statetest.JSON(m)) != string(before) {
				t.Fatalf("%T %+v wrote to the map that it was applied to", c, c)
			}
			checkStep(t, c, m, next, gone)
			again, _ := state.Apply(c, next, statetest.Term)
			if string(statetest.JSON(again)) != string(statetest.JSON(next)) {
				t.Fatalf("%T %+v repeated changed the map again:\n%s\n%s", c, c, statetest.JSON(next), statetest.JSON(again))
			}
			m = next
			history = append(history, m)
		}
	})
}

func drawCommand(t *rapid.T, m *topology.Map) state.Command {
	id := rapid.SampledFrom([]string{"n1", "n2", "n3", "n4"}).Draw(t, "node")
	incarnation := uint64(rapid.IntRange(1, 12).Draw(t, "incarnation"))
	if n := m.Node(id); n != nil && rapid.Bool().Draw(t, "current") {
		incarnation = n.Incarnation
	}
	drop := rapid.Bool().Draw(t, "drop")
	p := &m.Partitions[rapid.IntRange(0, len(m.Partitions)-1).Draw(t, "partition")]
	pick := func(from []topology.Member) []topology.Member {
		var out []topology.Member
		for _, c := range from {
			if rapid.Bool().Draw(t, "in") {
				out = append(out, c)
			}
		}
		return out
	}
	switch rapid.IntRange(0, 15).Draw(t, "command") {
	case 0, 1:
		c := statetest.Register(id, fmt.Sprintf("%s-disk-%d", id, rapid.IntRange(1, 2).Draw(t, "disk")), incarnation)
		c.DropCopies = drop
		if id == "n3" || id == "n4" { // the application on these nodes keeps its data in memory
			c = statetest.Volatile(c, fmt.Sprintf("run-%d", rapid.IntRange(1, 3).Draw(t, "run")))
		}
		return c
	case 2:
		return state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: id, Incarnation: incarnation}}, DropCopies: drop}
	case 3:
		return state.ChangeInSync{InSyncChange: state.InSyncChange{Partition: p.Index, Epoch: p.Epoch, Version: p.Version, InSync: pick(p.Members)}, Proposer: p.Primary}
	case 4:
		return state.Transfer{TransferRequest: state.TransferRequest{Partition: p.Index, Epoch: p.Epoch, From: p.Primary, To: id}}
	case 5:
		nodes := rapid.Permutation([]string{"n1", "n2", "n3", "n4"}).Draw(t, "desired")
		return state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: p.Index, Nodes: nodes[:rapid.IntRange(1, 3).Draw(t, "copies")]}}}
	case 6:
		step := state.Step{Partition: p.Index, Epoch: p.Epoch, Version: p.Version}
		if released := pick(p.Members); len(released) > 0 {
			step.Release = released[0]
		} else {
			step.Learner = id
		}
		return state.Move{Term: statetest.Term, Steps: []state.Step{step}}
	case 7:
		if steps := state.NextMoves(m, state.Attendance{}); len(steps) > 0 {
			return state.Move{Term: statetest.Term, Steps: steps}
		}
		return state.Renew{Term: statetest.Term, Sessions: []state.Session{{Node: id, Incarnation: incarnation}}}
	case 8:
		return state.Drain{Node: id, Drain: drop}
	case 9:
		return state.SetWeight{Node: id, Weight: rapid.IntRange(0, 3).Draw(t, "weight")}
	case 10:
		return state.Remove{Node: id}
	case 11:
		return state.AcceptDataLoss{Partition: p.Index, Epoch: p.Epoch, Node: id}
	case 12:
		if drop {
			return state.Pause{Paused: rapid.Bool().Draw(t, "paused")}
		}
		return state.CancelMoves{Partitions: []int{p.Index}}
	case 13:
		return state.SetReplicationFactor{ReplicationFactor: rapid.IntRange(1, 4).Draw(t, "factor")}
	case 14:
		if damaged := pick(p.Members); len(damaged) > 0 {
			return state.RebuildReplica{RebuildReplicaRequest: state.RebuildReplicaRequest{Partition: p.Index, Epoch: p.Epoch, Member: damaged[0]}}
		}
		return state.Pause{}
	default:
		var c topology.Member
		if len(p.Members) > 0 {
			c = rapid.SampledFrom(p.Members).Draw(t, "member")
		}
		return state.Acknowledge{Partition: p.Index, Member: c}
	}
}

// checkStep checks the invariants after a command. gone contains the copies
// that were released or lost.
func checkStep(t *rapid.T, c state.Command, prev, next *topology.Map, gone map[string]bool) {
	if next != prev && next.Version != prev.Version+1 {
		t.Fatalf("map version went from %d to %d", prev.Version, next.Version)
	}
	if !slices.IsSortedFunc(next.Nodes, func(a, b topology.Node) int { return strings.Compare(a.ID, b.ID) }) {
		t.Fatalf("nodes are not sorted: %+v", next.Nodes)
	}
	for _, n := range prev.Nodes {
		now := next.Node(n.ID)
		if now == nil && !slices.Contains(next.Removed, topology.RemovedNode{ID: n.ID, RaftID: n.RaftID, Incarnation: n.Incarnation}) {
			t.Fatalf("%s vanished", n.ID)
		}
		if now != nil && now.Incarnation < n.Incarnation {
			t.Fatalf("incarnation of %s went back", n.ID)
		}
	}
	for i := range next.Partitions {
		was, is := &prev.Partitions[i], &next.Partitions[i]
		checkPartition(t, was, is)
		checkSurvivor(t, c, prev, was, is)
		for _, c := range is.Members {
			if gone[fmt.Sprint(i, c)] {
				t.Fatalf("copy %+v of %s came back", c, is.ID)
			}
		}
		for _, c := range was.Members {
			if !is.IsMember(c) {
				gone[fmt.Sprint(i, c)] = true
			}
		}
		if n := next.Node(is.Primary); is.Primary != "" && n == nil {
			t.Fatalf("%s has a primary that is no node: %+v", is.ID, is)
		} else if is.Epoch > was.Epoch && is.Primary != "" && !n.Alive {
			t.Fatalf("%s elected the dead %s", is.ID, is.Primary)
		}
	}
}

func checkPartition(t *rapid.T, was, is *topology.Partition) {
	changed := !slices.Equal(was.Members, is.Members) || !slices.Equal(was.InSync, is.InSync) || was.Epoch != is.Epoch
	primaryInSync := slices.ContainsFunc(is.InSync, func(c topology.Member) bool { return c.Node == is.Primary })
	switch {
	case is.Epoch < was.Epoch || is.Version < was.Version:
		t.Fatalf("%s went back: %+v, then %+v", is.ID, was, is)
	case changed && is.Version == was.Version:
		t.Fatalf("%s changed without a new version: %+v, then %+v", is.ID, was, is)
	case was.Began != is.Began && (state.IsAssigned(was) && is.Epoch == was.Epoch || is.Began != is.Version || slices.ContainsFunc(is.Members, was.IsMember)):
		t.Fatalf("%s began with copies of before: %+v, then %+v", is.ID, was, is)
	case was.Primary != is.Primary && is.Epoch == was.Epoch:
		t.Fatalf("%s changed its primary within an epoch: %+v, then %+v", is.ID, was, is)
	case state.IsAssigned(was) && len(is.InSync) == 0:
		t.Fatalf("%s has lost its last in-sync copy: %+v", is.ID, is)
	case is.Primary != "" && !primaryInSync:
		t.Fatalf("the primary of %s is not in sync: %+v", is.ID, is)
	}
	for i, c := range is.InSync {
		if !is.IsMember(c) || slices.Contains(is.InSync[:i], c) {
			t.Fatalf("in-sync set of %s: %+v", is.ID, is)
		}
	}
}

// checkSurvivor checks that a complete copy stays in sync. There are three
// exceptions: an operator accepted the data loss, all copies were in the memory
// of processes that have ended, or a newly completed copy takes over from
// copies on absent nodes.
func checkSurvivor(t *rapid.T, c state.Command, prev *topology.Map, was, is *topology.Partition) {
	onDisk := func(c topology.Member) bool { return !strings.HasPrefix(c.Store, state.VolatilePrefix) }
	beganAnew := is.Began > was.Began && !slices.ContainsFunc(was.InSync, onDisk)
	copied, acknowledged := c.(state.Acknowledge)
	tookOver := acknowledged && copied.Partition == is.Index && is.IsInSync(copied.Member) && !slices.ContainsFunc(was.InSync, prev.Present)
	if state.IsAssigned(was) && !beganAnew && !tookOver && is.Forced == was.Forced && !slices.ContainsFunc(is.InSync, was.IsInSync) {
		t.Fatalf("%s kept no copy that was in sync: %+v, then %+v", is.ID, was, is)
	}
}

func TestSnapshotRestores(t *testing.T) {
	m := statetest.ThreeNodes(t)
	source := &state.Machine{}
	source.Set(m)
	snapshot, err := source.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	store := raft.NewInmemSnapshotStore()
	sink, err := store.Create(raft.SnapshotVersionMax, 1, 1, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := snapshot.Persist(sink); err != nil {
		t.Fatal(err)
	}
	snapshot.Release()
	_, content, err := store.Open(sink.ID())
	if err != nil {
		t.Fatal(err)
	}
	var published *topology.Map
	target := &state.Machine{Published: func(_, next *topology.Map) { published = next }}
	if err := target.Restore(content); err != nil {
		t.Fatal(err)
	}
	if string(statetest.JSON(target.Map())) != string(statetest.JSON(m)) || published != target.Map() {
		t.Errorf("restored %s, want %s", statetest.JSON(target.Map()), statetest.JSON(m))
	}
	if err := target.Restore(io.NopCloser(strings.NewReader(`{"format":2}`))); err == nil {
		t.Error("a snapshot of another format was restored")
	}
}

// TestAPowerCutLeavesNoPartitionToANodeThatIsGone cuts the power of three
// nodes. The application does not use ManagedReplication, and n3 never returns.
func TestAPowerCutLeavesNoPartitionToANodeThatIsGone(t *testing.T) {
	m := statetest.ThreeNodes(t)
	var silent []state.Session
	for _, n := range m.Nodes {
		silent = append(silent, state.Session{Node: n.ID, Incarnation: n.Incarnation})
	}
	m = statetest.Apply(t, m, state.EndSession{Term: statetest.Term, Sessions: silent, DropCopies: true})
	if p := m.Partitions[0]; len(p.InSync) != 3 || p.Epoch != 1 {
		t.Fatalf("nodes that are gone took over from one another: %+v", p)
	}
	back := func(id, store string) state.Register {
		c := statetest.Register(id, store, 2)
		c.DropCopies = true
		return c
	}
	m = statetest.Apply(t, m, back("n2", "s2"))
	p := m.Partitions[0]
	if p.Primary != "n2" || len(p.InSync) != 1 || len(p.Members) != 3 {
		t.Fatalf("after the return of n2: %+v", p)
	}
	m = statetest.Apply(t, m, back("n1", "s1"))
	p = m.Partitions[0]
	if c := statetest.Member(t, &p, "n1"); p.Primary != "n2" || p.IsInSync(c) {
		t.Fatalf("n1 missed what n2 wrote: %+v", p)
	}
	if p := statetest.Apply(t, m, state.Acknowledge{Member: statetest.Member(t, &p, "n1")}).Partitions[0]; len(p.InSync) != 2 {
		t.Fatalf("after n1 has copied: %+v", p)
	}
}

// TestACompletedCopyTakesOver completes a copy after all the others are gone.
func TestACompletedCopyTakesOver(t *testing.T) {
	_, alone, learner := statetest.WithLearner(t)
	lost := state.Session{Node: "n1", Incarnation: 1}
	for name, tt := range map[string]struct {
		completed state.Command
		inSync    int
	}{
		"without replication": {state.Acknowledge{Partition: 0, Member: statetest.Member(t, &learner.Partitions[0], "n2")}, 1},
		"managed": {state.ChangeInSync{Proposer: "n1", InSyncChange: state.InSyncChange{
			Partition: 0, Epoch: learner.Partitions[0].Epoch, Version: learner.Partitions[0].Version, InSync: learner.Partitions[0].Members,
		}}, 2},
	} {
		m := statetest.Apply(t, learner, state.EndSession{Term: statetest.Term, Sessions: []state.Session{lost}})
		if p := m.Partitions[0]; p.Primary != "n1" || p.Epoch != alone.Partitions[0].Epoch {
			t.Fatalf("nobody could take over: %+v", p)
		}
		if p := statetest.Apply(t, m, tt.completed).Partitions[0]; p.Primary != "n2" || p.Epoch != alone.Partitions[0].Epoch+1 || len(p.InSync) != tt.inSync {
			t.Errorf("%s: n2 has everything, and n1 is away: %+v", name, p)
		}
	}
}
