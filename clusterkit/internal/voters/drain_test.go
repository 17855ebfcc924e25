package voters

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/majority"
)

func TestDrainingNodesHandTheirVotesOver(t *testing.T) {
	const drained = "a: voter proven draining self, b: voter proven draining, c: voter proven draining"
	const two = "a: voter proven self, b: voter proven"
	tests := []struct{ name, servers, want string }{
		{
			"three replace three", drained + ", x: voter proven, y: voter proven, z: proven",
			"promotion of z, demotion of b, demotion of c, resignation of a, demotion of a",
		},
		{"two replace three, and one breaks ties", drained + ", x: voter proven, y: voter proven", "demotion of b, demotion of c, resignation of a"},
		{"one replaces three", drained + ", x: voter proven", "demotion of b, demotion of c, resignation of a, demotion of a"},
		{"the new nodes are on probation", drained + ", x: caught-up, y: caught-up", ""},
		{"a new node restarts", drained + ", x: voter proven, y: voter proven, z: down", "resignation of a"},
		{"a new voter restarts", drained + ", x: voter proven, y: voter", "resignation of a"},
		{"the successors are about to stop", drained + ", x: voter proven stopping", "demotion of b, demotion of c"},
		{"one of three", two + ", c: voter proven draining", ""},
		{"one of four", two + ", c: voter proven, d: voter proven draining", "demotion of d"},
		{"the stopped one goes first", two + ", c: voter proven, d: voter proven draining, e: voter draining", "demotion of e, demotion of d"},
		{"so does a lost one", two + ", c: voter proven, d: voter proven draining, e: voter lost", "demotion of e, demotion of d"},
		{"it replaces no lost voter", two + ", c: voter lost, d: proven draining", ""},
		{"no quorum is live", "a: voter proven self, b: voter, c: voter, d: voter proven draining", ""},
		{
			"each zone keeps a vote",
			"a.1: voter proven self, a.2: voter proven, b.1: voter proven, b.2: voter proven draining, c.1: voter proven",
			"demotion of b.2, demotion of a.2",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) { expectChanges(t, tt.servers, tt.want) })
	}
}

// TestEveryHandOverEnds drains any nodes of any cluster, in which some nodes are lost. The
// operator's wait must end, and the drained nodes must then be free to stop.
func TestEveryHandOverEnds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		servers := drawDrainedCluster(t)
		live := func(s Server) bool { return s.live }
		staysLive := func(s Server) bool { return s.live && s.stays() }
		if spareVoters(servers, live) < 0 || count(servers, staysLive) == 0 {
			return
		}
		for step := 0; ; step++ {
			change, ok := Next(servers)
			if !ok {
				break
			}
			servers = changed(servers, change)
			if step > 4*len(servers) || spareVoters(servers, live) < 0 {
				t.Fatalf("change %d, the %s of %s, is endless or costs the majority: %+v", step, change.Kind, change.Id, servers)
			}
		}
		if reason := clusterOf(servers).PendingHandOver(); reason != "" {
			t.Fatalf("%s: %+v", reason, servers)
		}
		lostVoters := count(servers, func(s Server) bool { return s.voter && s.lost && s.stays() })
		if lostVoters == 0 && spareVoters(servers, staysLive) < 0 {
			t.Fatalf("the drained nodes cannot stop: %+v", servers)
		}
	})
}

func drawDrainedCluster(t *rapid.T) []Server {
	zones := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c"}), 1, 10).Draw(t, "zones")
	voters := rapid.IntRange(1, min(Max, len(zones))).Draw(t, "voters")
	var servers []Server
	for i, zone := range zones {
		s := Server{id: raft.ServerID(fmt.Sprint(zone, ".", i)), member: true, zone: zone, voter: i < voters, self: i == 0, mayLead: true}
		s.draining = rapid.Bool().Draw(t, "draining")
		s.lost = !s.self && rapid.IntRange(0, 4).Draw(t, "condition") == 4
		s.live, s.caughtUp, s.proven = !s.lost, !s.lost, !s.lost
		servers = append(servers, s)
	}
	return servers
}

func clusterOf(servers []Server) majority.Cluster {
	c := majority.Cluster{ReplicationFactor: 1}
	for _, s := range servers {
		id := string(s.id)
		c.Nodes = append(c.Nodes, majority.Node{ID: id, RaftID: id, Up: s.live, Draining: s.draining})
		if s.voter {
			c.Voters = append(c.Voters, id)
		}
		if s.self {
			c.Leader = id
		}
	}
	return c
}

func TestADrainedNodeVotesAgainIfTooFewOthersAreLeft(t *testing.T) {
	m := statetest.Apply(t, statetest.ThreeNodes(t), statetest.Register("n4", "s4", 1), state.Drain{Node: "n4", Drain: true})
	m = statetest.Lose(m, t, "n3")
	configuration := []raft.Server{{ID: "n1/s1"}, {ID: "n2/s2"}, {ID: "n3/s3"}, {ID: "n4/s4", Suffrage: raft.Nonvoter}}
	caughtUp := func(topology.Node) bool { return true }
	watch := NewWatch("n1/s1", DefaultTimeouts)

	servers := watch.Observe(configuration, m, caughtUp, 0)
	if !slices.ContainsFunc(servers, func(s Server) bool { return s.draining }) {
		t.Error("a short absence of n3 suspends the drain")
	}
	servers = watch.Observe(configuration, m, caughtUp, DefaultTimeouts.Loss)
	if change, _ := Next(servers); change.Kind != Promotion || change.Id != "n4/s4" {
		t.Errorf("after the loss of n3, the change is %+v", change)
	}
}
