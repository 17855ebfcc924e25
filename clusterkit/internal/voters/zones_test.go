package voters

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"
)

// settle applies changes until there is none, and returns the servers and the changes.
func settle(t *rapid.T, servers []Server) ([]Server, []string) {
	var changes []string
	for range 4 * len(servers) {
		change, ok := Next(servers)
		if !ok {
			return servers, changes
		}
		changes = append(changes, fmt.Sprintf("%s of %s", change.Kind, change.Id))
		servers = changeChecked(t, servers, change)
	}
	t.Fatalf("the changes do not end: %v", changes)
	return nil, nil
}

// expectChanges checks all changes that a leader makes to the described servers.
func expectChanges(t *testing.T, described, want string) {
	t.Helper()
	servers := parseServers(described)
	var changes []string
	for change, ok := Next(servers); ok && len(changes) < 10; change, ok = Next(servers) {
		changes = append(changes, fmt.Sprintf("%s of %s", change.Kind, change.Id))
		servers = changed(servers, change)
	}
	if got := strings.Join(changes, ", "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestVotesSpreadOverZones(t *testing.T) {
	const abc = "a.1: voter proven self, b.1: voter proven, c.1: voter proven"
	const aaabc = abc + ", a.2: voter proven, a.3: voter proven"
	tests := []struct{ name, servers, want string }{
		{"a fourth vote would depend on zone a", abc + ", a.2: proven", ""},
		{"so would a fifth", abc + ", a.2: proven, a.3: proven", ""},
		{"a fourth zone votes", abc + ", d.1: proven", "promotion of d.1"},
		{"the fourth waits for the fifth", abc + ", a.2: proven, b.2: caught-up", ""},
		{"two more votes in two zones", abc + ", a.2: proven, a.3: proven, b.2: proven", "promotion of a.2, promotion of b.2"},
		{"four voters become three, and the leader stays", abc + ", a.2: voter proven", "demotion of a.2"},
		{"five voters stay five, because two may fail", aaabc, ""},
		{"a vote moves to a new node", aaabc + ", b.2: proven", "promotion of b.2, demotion of a.2"},
		{"not during its probation", aaabc + ", b.2: caught-up", ""},
		{"not while a voter restarts", abc + ", a.2: voter proven, a.3: voter, b.2: proven", ""},
		{"a lost voter is replaced in its zone", abc + ", a.2: voter proven, b.2: voter lost, a.3: proven, b.3: proven", "promotion of b.3, demotion of b.2"},
		{
			"three voters stay three while a zone is lost",
			"a.1: voter proven self, b.1: voter proven, c.1: voter lost, a.2: proven, a.3: proven, a.4: proven",
			"promotion of a.2, demotion of c.1",
		},
		{
			"the zone returns",
			"a.1: voter proven self, b.1: voter proven, c.1: proven, a.2: voter proven, a.3: proven",
			"promotion of c.1, demotion of a.2",
		},
		{
			"a removal leaves too few nodes for five votes",
			abc + ", a.2: voter proven, b.2: voter removed, a.3: proven",
			"removal of b.2, demotion of a.2",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) { expectChanges(t, tt.servers, tt.want) })
	}
}

// TestVotersSurviveAZoneIfAnyChoiceDoes starts from any voters in any zones, and compares the
// result with all other choices. A choice with fewer spare voters than at the start does not count.
func TestVotersSurviveAZoneIfAnyChoiceDoes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		zones := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c", "d"}), 1, 9).Draw(t, "zones")
		voters := rapid.IntRange(1, min(Max, len(zones))).Draw(t, "voters")
		var start []Server
		for i, zone := range zones {
			id := raft.ServerID(fmt.Sprint(zone, ".", i))
			start = append(start, Server{id: id, member: true, zone: zone, voter: i < voters, self: i == 0, live: true, caughtUp: true, proven: true})
		}
		end, changes := settle(t, start)

		live := func(s Server) bool { return s.live }
		for set := uint(1); set < 1<<len(zones); set++ {
			other := slices.Clone(start)
			for i := range other {
				other[i].voter = set&(1<<i) != 0
			}
			allowed := bits.OnesCount(set) <= Max && spareVoters(other, live) >= spareVoters(start, live)
			if !allowed || !survivesEachZone(other) {
				continue
			}
			if !survivesEachZone(end) || spareVoters(other, live) > spareVoters(end, live) {
				t.Fatalf("after %v, the voters are\n%+v\nbut these are better:\n%+v", changes, end, other)
			}
		}
		if n := count(end, func(s Server) bool { return s.voter }); !survivesEachZone(end) && n != min(Max, len(zones)) {
			t.Fatalf("after %v, only %d nodes vote, and no zone may fail in return", changes, n)
		}
	})
}

func survivesEachZone(servers []Server) bool {
	return !slices.ContainsFunc(servers, func(lost Server) bool {
		return spareVoters(servers, func(s Server) bool { return s.zone != lost.zone }) < 0
	})
}
