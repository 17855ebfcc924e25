package voters

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// parseServers reads servers as "id: word ...", separated by commas. An ID such as "a.1" is in zone a.
func parseServers(text string) []Server {
	var out []Server
	for part := range strings.SplitSeq(text, ", ") {
		id, words, _ := strings.Cut(part, ": ")
		has := func(word string) bool { return slices.Contains(strings.Fields(words), word) }
		zone, _, hasZone := strings.Cut(id, ".")
		if !hasZone {
			zone = ""
		}
		out = append(out, Server{
			member: !has("useless") && !has("removed"), zone: zone,
			id: raft.ServerID(id), voter: has("voter"), self: has("self"), live: has("live") || has("caught-up") || has("proven"),
			caughtUp: has("caught-up") || has("proven"), proven: has("proven"), lost: has("lost"), dead: has("dead"), useless: has("useless"), removed: has("removed"),
			draining: has("draining"), mayLead: !has("stopping"),
		})
	}
	return out
}

func TestServerChanges(t *testing.T) {
	tests := []struct{ name, servers, want string }{
		{"the founder alone", "a: voter live self", ""},
		{"one that looks in", "a: voter live self, b: caught-up", ""},
		{"one that stays", "a: voter live self, b: proven", "promotion of b"},
		{"the first three do not wait", "a: voter live self, b: caught-up, c: caught-up", "promotion of b"},
		{"the third of them", "a: voter live self, b: voter live, c: caught-up", "promotion of c"},
		{"the fourth waits", "a: voter live self, b: voter live, c: voter live, d: caught-up", ""},
		{"the fourth has waited", "a: voter live self, b: voter live, c: voter live, d: proven", "promotion of d"},
		{"voters enough", "a: voter live, b: voter live, c: voter live, d: voter live, e: voter live self, f: proven", ""},
		{"one is away", "a: voter live self, b: voter live, c: voter, d: live", ""},
		{"lost and nobody to replace it", "a: voter live self, b: voter live, c: voter lost", ""},
		{"replaced: first a vote more", "a: voter live self, b: voter live, c: voter lost, d: proven", "promotion of d"},
		{"replaced: then one less", "a: voter live self, b: voter live, c: voter lost, d: voter live", "demotion of c"},
		{"one of five is replaced", "a: voter live self, b: voter live, c: voter lost, d: voter live, e: voter live, f: proven", "promotion of f"},
		{"and loses its vote", "a: voter live self, b: voter live, c: voter lost, d: voter live, e: voter live, f: voter live", "demotion of c"},
		{"it has returned meanwhile", "a: voter live self, b: voter live, c: voter live, d: voter live, e: voter live, f: voter live", "demotion of b"},
		{"another one is away meanwhile", "a: voter live self, b: voter live, c: voter live, d: voter live, e: voter live, f: voter", "demotion of f"},
		{"a dead one of four", "a: voter live self, b: voter live, c: voter dead, d: voter live", "demotion of c"},
		{"a dead one of three, and nobody to replace it", "a: voter live self, b: voter live, c: voter dead, d: live", ""},
		{"a dead one of two may still run", "a: voter live self, b: voter dead", ""},
		{"a dead one of five", "a: voter live self, b: voter live, c: voter dead, d: voter live, e: voter live, f: proven", "promotion of f"},
		{"its successor is behind", "a: voter live self, b: voter live, c: voter dead, d: voter live, e: voter live, f: live", ""},
		{"its successor comes from its zone", "a.1: voter live self, a.2: voter live, b.1: voter live, b.2: voter live, c.1: voter dead, a.3: proven, c.2: proven", "promotion of c.2"},
		{"no quorum is live", "a: voter live self, b: voter lost, c: voter lost, d: voter lost, e: proven", ""},
		{"a lost disk goes first", "a: voter live self, b: voter live, c/old: voter useless, c: caught-up", "removal of c/old"},
		{"not without a quorum", "a: voter live self, b: voter, c/old: voter useless, c: caught-up", ""},
		{"a server that never came", "a: voter live self, b: voter, c: voter, d: useless", "removal of d"},
		{"a removed follower", "a: voter live self, b: removed", "removal of b"},
		{"a removed voter of two", "a: voter live self, b: voter removed", "removal of b"},
		{"a removed voter of three", "a: voter live self, b: voter live, c: voter removed", "removal of c"},
		{"a removed voter is replaced first", "a: voter live self, b: voter live, c: voter removed, d: proven", "promotion of d"},
		{"a removed voter that was replaced", "a: voter live self, b: voter live, c: voter removed, d: voter live", "removal of c"},
		{"its vote is needed", "a: voter live self, b: voter, c: voter removed", ""},
		{"this leader was removed", "a: voter self removed, b: voter live, c: voter live", "removal of a"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := ""
			if change, ok := Next(parseServers(tt.servers)); ok {
				got = fmt.Sprintf("%s of %s", change.Kind, change.Id)
			}
			if got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

// TestServerChangesKeepTheQuorum adds and removes nodes at random, and applies
// every change that the leader decides. A voter that seems to be lost may still
// vote.
func TestServerChangesKeepTheQuorum(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		zones := rapid.SampledFrom([]string{"", "a", "b", "c", "d"}[:rapid.IntRange(1, 5).Draw(t, "zones")])
		servers := []Server{{id: "founder", member: true, zone: zones.Draw(t, "zone"), voter: true, self: true, live: true, caughtUp: true, proven: true}}
		for joined := range rapid.IntRange(1, 80).Draw(t, "steps") {
			if change, ok := Next(servers); ok && rapid.IntRange(0, 2).Draw(t, "takes part") > 0 {
				servers = changeChecked(t, servers, change)
				continue
			}
			if len(servers) < 9 && rapid.IntRange(0, 3).Draw(t, "joins") == 0 {
				servers = append(servers, Server{id: raft.ServerID(fmt.Sprintf("s%d", joined)), zone: zones.Draw(t, "zone")})
			}
			turnServer(t, &servers[rapid.IntRange(0, len(servers)-1).Draw(t, "server")])
		}
		for range 4 * len(servers) {
			change, ok := Next(servers)
			if !ok {
				return
			}
			servers = changeChecked(t, servers, change)
		}
		t.Fatalf("the changes do not end: %+v", servers)
	})
}

// turnServer changes the state of a server.
func turnServer(t *rapid.T, s *Server) {
	*s = Server{id: s.id, zone: s.zone, voter: s.voter, self: s.self}
	switch condition := rapid.IntRange(0, 7).Draw(t, "condition"); {
	case s.self, condition >= 5:
		s.live, s.caughtUp, s.proven = true, true, true
	case condition == 0:
		s.useless = true
	case condition == 1:
		s.lost = rapid.Bool().Draw(t, "lost")
		s.dead = !s.lost || rapid.Bool().Draw(t, "dead")
	case condition == 2:
		s.live = true
	case condition == 3:
		s.removed = true
	default:
		s.live, s.caughtUp = true, true
	}
	s.member = !s.useless && !s.removed
}

// changed returns the servers after a change.
func changed(before []Server, change Change) []Server {
	after := slices.Clone(before)
	i := slices.IndexFunc(after, func(s Server) bool { return s.id == change.Id })
	switch change.Kind {
	case Promotion:
		after[i].voter = true
	case Demotion:
		after[i].voter = false
	case Removal:
		after = slices.Delete(after, i, i+1)
	case Resignation:
		successor := Successors(before)[0]
		for j := range after {
			after[j].self = after[j].id == successor
		}
	}
	return after
}

func changeChecked(t *rapid.T, before []Server, change Change) []Server {
	after := changed(before, change)
	if !slices.ContainsFunc(after, func(s Server) bool { return s.self && s.voter }) {
		t.Fatalf("the leader ends itself: %+v", change)
	}
	for name, votes := range map[string]func(Server) bool{
		"live":          func(s Server) bool { return s.live },
		"live or taken": func(s Server) bool { return s.live || s.lost || s.dead },
	} {
		was, is := spareVoters(before, votes), spareVoters(after, votes)
		if was >= 0 && is < was {
			t.Fatalf("%s of %s: of the voters that are %s, %d more could fail, now %d\n%+v", change.Kind, change.Id, name, was, is, before)
		}
	}
	if n := count(after, func(s Server) bool { return s.voter }); n > Max+1 {
		t.Fatalf("%d voters: %+v", n, after)
	}
	return after
}

// spareVoters returns how many of the servers selected by votes may fail. The
// result is negative if there is no quorum.
func spareVoters(servers []Server, votes func(Server) bool) int {
	voters := count(servers, func(s Server) bool { return s.voter })
	return count(servers, func(s Server) bool { return s.voter && votes(s) }) - quorum(voters)
}

func count(servers []Server, is func(Server) bool) int {
	n := 0
	for _, s := range servers {
		if is(s) {
			n++
		}
	}
	return n
}

// TestServersAreWatched follows one server from its start to its removal.
func TestServersAreWatched(t *testing.T) {
	joined := statetest.ThreeNodes(t)
	server := func(id string, suffrage raft.ServerSuffrage) []raft.Server {
		return []raft.Server{{ID: raft.ServerID(id), Suffrage: suffrage, Address: raft.ServerAddress(id + "@n3:1")}}
	}
	follower, voter := server("n3/s3", raft.Nonvoter), server("n3/s3", raft.Voter)
	oldDisk, stranger := server("n3/old", raft.Voter), server("n9/s9", raft.Nonvoter)
	moved := statetest.Register("n3", "s3", 2)
	moved.Node.RaftAddr = "elsewhere:1"
	removed := statetest.Apply(t, statetest.Lose(joined, t, "n3"), state.Remove{Node: "n3"})
	type look struct {
		at      time.Duration
		m       *topology.Map
		servers []raft.Server
		caught  bool
		want    string
	}
	probation, loss := DefaultTimeouts.Probation, DefaultTimeouts.Loss
	tests := []struct {
		name  string
		looks []look
	}{
		{"a follower", []look{
			{0, joined, follower, false, "live"},
			{probation, joined, follower, false, "live"},
			{probation, joined, follower, true, "live caught-up"},
			{2*probation - 1, joined, follower, true, "live caught-up"},
			{2 * probation, joined, follower, true, "live caught-up proven"},
			{2 * probation, joined, follower, false, "live"},
			{2 * probation, joined, follower, true, "live caught-up proven"},
		}},
		{"a follower that begins another session", []look{
			{0, joined, follower, true, "live caught-up"},
			{probation, statetest.Apply(t, joined, statetest.Register("n3", "s3", 2)), follower, true, "live caught-up"},
			{2 * probation, statetest.Apply(t, joined, statetest.Register("n3", "s3", 2)), follower, true, "live caught-up proven"},
		}},
		{"a follower that is about to stop", []look{
			{0, joined, follower, true, "live caught-up"},
			{probation, statetest.Apply(t, joined, state.PrepareStop{Session: state.Session{Node: "n3", Incarnation: 1}}), follower, true, "live caught-up"},
		}},
		{"a voter that goes and returns", []look{
			{0, joined, voter, true, "voter live caught-up"},
			{time.Hour, statetest.Lose(joined, t, "n3"), voter, true, "voter"},
			{time.Hour + loss - 1, statetest.Lose(joined, t, "n3"), voter, true, "voter"},
			{time.Hour + loss, statetest.Lose(joined, t, "n3"), voter, true, "voter lost"},
			{2 * time.Hour, statetest.Apply(t, joined, statetest.Register("n3", "s3", 2)), voter, false, "voter live"},
			{2 * time.Hour, statetest.Apply(t, joined, moved), voter, false, "voter live"},
		}},
		{"a lost disk", []look{
			{0, joined, oldDisk, false, "voter"},
			{time.Hour, joined, oldDisk, false, "voter"},
			{time.Hour, statetest.Lose(joined, t, "n3"), oldDisk, true, "voter lost"},
			{time.Hour, joined, oldDisk, true, "voter useless"},
		}},
		{"a server that never registers", []look{
			{time.Hour, joined, stranger, false, ""},
			{time.Hour + registrationTime - 1, joined, stranger, false, ""},
			{time.Hour + registrationTime, joined, stranger, false, "useless"},
			{time.Hour + registrationTime, joined, follower, false, "live"},
			{time.Hour + registrationTime, joined, stranger, false, ""},
		}},
		{"a removed node", []look{
			{0, joined, voter, true, "voter live caught-up"},
			{0, removed, voter, true, "voter removed"},
			{time.Hour, statetest.Apply(t, removed, statetest.Register("n3", "new", 3)), voter, false, "voter removed"},
			{time.Hour, statetest.Apply(t, removed, statetest.Register("n3", "new", 3)), voter, true, "voter removed useless"},
		}},
		{"a founder that has not registered yet", []look{
			{0, joined, server("n9/s9", raft.Voter), false, "voter"},
			{time.Hour, joined, server("n9/s9", raft.Voter), false, "voter"},
		}},
		{"this leader without a session", []look{
			{0, statetest.Lose(joined, t, "n1"), server("n1/s1", raft.Voter), false, "voter self"},
			{time.Hour, statetest.Lose(joined, t, "n1"), server("n1/s1", raft.Voter), false, "voter self"},
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			watch := NewWatch("n1/s1", DefaultTimeouts)
			for _, l := range tt.looks {
				s := watch.Observe(l.servers, l.m, func(topology.Node) bool { return l.caught }, l.at)[0]
				var got []string
				for word, is := range map[string]bool{"voter": s.voter, "self": s.self, "live": s.live, "caught-up": s.caughtUp, "proven": s.proven, "lost": s.lost, "useless": s.useless, "removed": s.removed} {
					if is {
						got = append(got, word)
					}
				}
				want := strings.Fields(l.want)
				slices.Sort(got)
				slices.Sort(want)
				if !slices.Equal(got, want) {
					t.Errorf("after %s: got %q, want %q", l.at, got, want)
				}
			}
		})
	}
}

func TestANeededVoteIsNotTaken(t *testing.T) {
	m := statetest.Apply(t, statetest.ThreeNodes(t), statetest.Register("n4", "s4", 1))
	voters := []raft.Server{{ID: "n1/s1"}, {ID: "n2/s2"}, {ID: "n3/s3"}}
	follower := raft.Server{ID: "n4/s4", Suffrage: raft.Nonvoter}
	draining := statetest.Apply(t, m, state.Drain{Node: "n3", Drain: true})
	tests := []struct {
		name    string
		m       *topology.Map
		servers []raft.Server
		node    string
		refused bool
	}{
		{"one of three", m, voters, "n3", false},
		{"the dead one of three", statetest.Lose(m, t, "n3"), voters, "n3", false},
		{"one of three while another is away", statetest.Lose(m, t, "n2"), voters, "n3", true},
		{"one of three while another is being removed", statetest.Apply(t, statetest.Lose(m, t, "n2"), state.Remove{Node: "n2"}), voters, "n3", true},
		{"one of three whose disk was lost before", statetest.Apply(t, statetest.Lose(m, t, "n3"), statetest.Register("n3", "new", 2)), voters, "n3", false},
		{"a draining one of three, while another waits for its vote", draining, append(voters[:3:3], follower), "n3", true},
		{"a draining one of three, while that other is away", statetest.Lose(draining, t, "n4"), append(voters[:3:3], follower), "n3", false},
		{"one of two", m, voters[:2], "n2", false},
		{"a follower", statetest.Lose(m, t, "n2"), append(voters[:3:3], follower), "n4", false},
		{"nobody", m, voters, "n9", false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if err := NeedsVote(tt.m, tt.servers, tt.node); errors.Is(err, fault.ErrRefused) != tt.refused || err != nil != tt.refused {
				t.Errorf("got %v, want a refusal: %v", err, tt.refused)
			}
		})
	}
}
