package voters

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// The operator has drained c and switched it off, and drains b before the session of c has ended.
func TestAVoteDoesNotStayWithADrainedNodeThatWasJustSwitchedOff(t *testing.T) {
	for _, switchedOff := range []bool{true, false} {
		m := &topology.Map{Config: topology.Config{ReplicationFactor: 1}}
		var servers []raft.Server
		for _, id := range []string{"a", "b", "c"} {
			raftID := raftnode.ServerID(id, "disk")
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
