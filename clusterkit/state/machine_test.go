package state_test

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// TestABrokenStateMachineMakesNoSnapshot gives the state machine an entry that
// it cannot decode. A snapshot would hide that entry permanently.
func TestABrokenStateMachineMakesNoSnapshot(t *testing.T) {
	var failure error
	f := &state.Machine{Published: func(*topology.Map, *topology.Map) {}, Failed: func(err error) { failure = err }}
	f.Set(statetest.ThreeNodes(t))
	if _, err := f.Snapshot(); err != nil {
		t.Fatal(err)
	}
	f.Apply(&raft.Log{Term: statetest.Term, Index: 8, Data: []byte{1, 255}})
	if failure == nil || !strings.Contains(failure.Error(), "entry 8") {
		t.Fatalf("failed with %v", failure)
	}
	if _, err := f.Snapshot(); err == nil {
		t.Error("a snapshot was made although an entry is missing")
	}
	if _, err := statetest.ApplyTo(f, state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n1", Incarnation: 1}}}); err == nil || !f.Map().Node("n1").Alive {
		t.Errorf("went on after an entry that is missing: %v", err)
	}
}

func TestASnapshotHasAMap(t *testing.T) {
	f := &state.Machine{Published: func(*topology.Map, *topology.Map) {}}
	if _, err := f.Snapshot(); err == nil {
		t.Error("a snapshot of no map was made")
	}
	m := statetest.ThreeNodes(t)
	f.Set(m)
	if err := f.Restore(io.NopCloser(strings.NewReader(`{"format":1,"map":null}`))); err == nil || f.Map() != m {
		t.Errorf("a snapshot without a map was restored: %v", err)
	}
}

func FuzzDecodeCommand(f *testing.F) {
	m := statetest.ThreeNodes(f)
	for _, c := range []state.Command{
		statetest.Register("n1", "s1", 2), state.Renew{Term: statetest.Term}, state.EndSession{}, state.ChangeInSync{}, state.Transfer{},
		state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1"}}}}, state.Move{}, state.Acknowledge{}, state.RebuildReplica{},
	} {
		data, err := state.Encode(c)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := state.Decode(data)
		if err != nil {
			return
		}
		if next, _ := state.Apply(c, m, statetest.Term); next == nil {
			t.Fatalf("%T lost the map", c)
		}
	})
}

func FuzzRestore(f *testing.F) {
	f.Add([]byte(`{"format":1,"map":` + string(statetest.JSON(statetest.ThreeNodes(f))) + `}`))
	f.Add([]byte(`{"format":1,"map":{"nodes":null}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var machine state.Machine
		if err := machine.Restore(io.NopCloser(bytes.NewReader(data))); (err == nil) != (machine.Map() != nil) {
			t.Fatalf("the map is %v after %v", machine.Map(), err)
		}
	})
}

func TestUnknownCommandsStopTheStateMachine(t *testing.T) {
	renew, err := state.Encode(state.Renew{Term: statetest.Term})
	if err != nil {
		t.Fatal(err)
	}
	good, err := state.Encode(statetest.Register("n9", "s9", 1))
	if err != nil {
		t.Fatal(err)
	}
	for _, data := range [][]byte{
		nil,
		renew[:1],
		append([]byte{2}, renew[1:]...), // another format
		{renew[0], 200, '{', '}'},
		renew[:3],
	} {
		var failure error
		machine := &state.Machine{Published: func(*topology.Map, *topology.Map) {}, Failed: func(err error) { failure = err }}
		before := statetest.ThreeNodes(t)
		machine.Set(before)
		machine.Apply(&raft.Log{Data: data})
		if failure == nil {
			t.Errorf("%v was understood", data)
		}
		if verdict := machine.Apply(&raft.Log{Data: good}).(state.Result); verdict.Code != fault.CodeUnknown || machine.Map() != before {
			t.Errorf("after %v the state machine went on: %+v", data, verdict)
		}
	}
}
