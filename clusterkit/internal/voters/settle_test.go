package voters

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// The operator has drained c and switched it off, and drains b before the session of c has ended.
func TestAVoteDoesNotStayWithADrainedNodeThatWasJustSwitchedOff(t *testing.T) {
	for _, switchedOff := range []bool{true, false} {
		m := &topology.Map{Config: topology.Config{ReplicationFactor: 1}}
		var servers []raft.Server
		for _, id := range []string{"a", "b", "c"} {
			raftID := state.ServerID(id, "disk")
			m.Nodes = append(m.Nodes, topology.Node{ID: id, RaftID: raftID, Alive: true, Draining: id == "c"})
			servers = append(servers, raft.Server{ID: raft.ServerID(raftID), Suffrage: raft.Voter})
		}
		watch := NewWatch(servers[0].ID, DefaultTimeouts)
		next := func(now time.Duration) (Change, bool) {
			return Next(watch.Observe(servers, m, func(topology.Node) bool { return true }, now))
		}
		next(0)

		m.Nodes[1].Draining = true
		if change, ok := next(time.Minute); ok {
			t.Fatalf("at once, the leader makes the %s of %s", change.Kind, change.Id)
		}
		m.Nodes[2].Alive = !switchedOff
		change, _ := next(time.Minute + drainSettleTime)
		if change.Kind != Demotion || switchedOff && change.Id != servers[2].ID {
			t.Errorf("c is switched off: %t, and the change is the %q of %s", switchedOff, change.Kind, change.Id)
		}
	}
}

// After a power outage, d and e are still down, but a new leader inherits their sessions. The drained
// node c has restarted, and has no session yet. Without its vote, a and b would be two of four.
func TestANewLeaderDoesNotRelyOnVotersThatItHasNotHeardFrom(t *testing.T) {
	m := &topology.Map{Config: topology.Config{ReplicationFactor: 1}}
	var servers []raft.Server
	for _, id := range []string{"a", "b", "c", "d", "e"} {
		raftID := state.ServerID(id, "disk")
		m.Nodes = append(m.Nodes, topology.Node{ID: id, RaftID: raftID, Alive: id != "c", Draining: id == "c" || id == "e"})
		servers = append(servers, raft.Server{ID: raft.ServerID(raftID), Suffrage: raft.Voter})
	}
	watch := NewWatch(servers[0].ID, DefaultTimeouts)
	renewed := map[string]bool{"a": true, "b": true}
	next := func() (Change, bool) {
		return Next(watch.Observe(servers, m, func(n topology.Node) bool { return renewed[n.ID] }, 0))
	}
	if change, ok := next(); ok {
		t.Fatalf("with two known voters, the leader makes the %s of %s", change.Kind, change.Id)
	}
	renewed["d"] = true
	if change, _ := next(); change.Kind != Demotion || change.Id != servers[2].ID {
		t.Errorf("with three known voters, the change is the %q of %s, want the demotion of c", change.Kind, change.Id)
	}
}
