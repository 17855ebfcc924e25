package voters

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// The leader b has stopped cleanly. Its successor a knows nothing about the time before its term.
func TestANewLeaderSparesAStoppedVoterOnlyDuringARestart(t *testing.T) {
	for _, tt := range []struct {
		name          string
		nodes, voters int
		// isJoining is set if the last node registers after the first review.
		isJoining, wantDead bool
	}{
		{name: "three voters", nodes: 3, voters: 3},
		{name: "five voters and a spare node", nodes: 6, voters: 5},
		{name: "five voters and a new node", nodes: 6, voters: 5, isJoining: true, wantDead: true},
		{name: "four voters", nodes: 4, voters: 4, wantDead: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := &topology.Map{Protocol: protocol.Latest}
			var servers []raft.Server
			for i, id := range []string{"a", "b", "c", "d", "e", "f"}[:tt.nodes] {
				raftID := state.ServerID(id, "disk")
				m.Nodes = append(m.Nodes, topology.Node{ID: id, RaftID: raftID, Alive: id != "b", Stopped: id == "b"})
				servers = append(servers, raft.Server{ID: raft.ServerID(raftID), Suffrage: raft.Nonvoter})
				if i < tt.voters {
					servers[i].Suffrage = raft.Voter
				}
			}
			watch := NewWatch(servers[0].ID, DefaultTimeouts)
			isDead := func(m *topology.Map, now time.Duration) bool {
				return watch.Observe(servers, m, func(topology.Node) bool { return true }, now)[1].dead
			}
			first := &topology.Map{Protocol: m.Protocol, Nodes: slices.Clone(m.Nodes)}
			if tt.isJoining {
				first.Nodes = first.Nodes[:tt.nodes-1]
			}
			if isDead(first, 0) {
				t.Error("it is dead at once")
			}
			if got := isDead(m, DefaultTimeouts.Crash); got != tt.wantDead {
				t.Errorf("it is dead: %t", got)
			}
		})
	}
}
