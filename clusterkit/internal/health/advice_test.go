package health

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// cluster returns a planned map with a node for each letter, which is its zone. The nodes are n01,
// n02 and so on. A dash stands for a node without a zone.
func cluster(zones string, partitions, replicas int) *topology.Map {
	m := statetest.NewMap(partitions, replicas)
	for i, zone := range zones {
		m.Nodes = append(m.Nodes, topology.Node{ID: fmt.Sprintf("n%02d", i+1), Zone: strings.Trim(string(zone), "-"), Weight: 1, Alive: true})
	}
	return replan(m)
}

// replan gives the map the plan of a leader that has given up on the dead nodes.
func replan(m *topology.Map) *topology.Map {
	up := *m
	up.Nodes = nodesWhere(m.Nodes, func(n topology.Node) bool { return n.Alive })
	changes, err := state.Replan(m, state.Placeable(&up, state.Attendance{}))
	if err != nil {
		panic(err)
	}
	for _, change := range changes {
		m.Partitions[change.Partition].Desired = change.Nodes
	}
	return m
}

func down(m *topology.Map, ids ...string) *topology.Map {
	for _, id := range ids {
		m.Node(id).Alive = false
	}
	return m
}

// wantWarning checks that there is one warning with all the parts, or none if there are no parts.
func wantWarning(t *testing.T, name string, warnings []string, parts ...string) {
	t.Helper()
	if len(warnings) != min(1, len(parts)) {
		t.Errorf("%s: got %q, want %q", name, warnings, parts)
		return
	}
	for _, part := range parts {
		if !strings.Contains(warnings[0], part) {
			t.Errorf("%s: %q lacks %q", name, warnings[0], part)
		}
	}
}

func TestVotes(t *testing.T) {
	// The first nodes vote.
	check := func(name string, m *topology.Map, voters int, parts ...string) {
		t.Helper()
		var ids []string
		for _, n := range m.Nodes[:voters] {
			ids = append(ids, n.ID)
		}
		wantWarning(t, name, AdviseOnVotes(m, ids), parts...)
	}
	nodes := func(zones string) *topology.Map { return cluster(zones, 1, 1) }
	check("no zones", nodes("---"), 3)
	check("one zone", nodes("aaa"), 3)
	check("three voters of four", nodes("abca"), 3)
	check("five voters", nodes("abcabc"), 5)
	check("a voter restarts", down(nodes("abc"), "n03"), 3)
	check("two zones", nodes("aab"), 3, `losing zone "a" (2 of the 3 Raft voters) would cause quorum loss: add a node in a third zone`)
	check("two equal zones", nodes("aabb"), 4, `zone "a" (2 of the 4 Raft voters) or zone "b" (2 of`)
	check("a small second zone", nodes("aaaab"), 5, "add 2 nodes in a third zone")
	check("nodes without a zone", nodes("--a"), 3, "losing the unnamed zone")
	check("five voters stay five", nodes("aaabc"), 5, `add a node in zone "b" or zone "c"`)
	check("a zone is lost", down(nodes("aaabbcc"), "n06", "n07"), 5, "start or replace n06, n07")
	drained := nodes("aabc")
	drained.Node("n04").Draining = true
	check("the third zone is drained", drained, 3, "add a node in a third zone")
	check("the votes are about to move", nodes("aaabcb"), 5, "wait a few seconds")
}

func TestCopies(t *testing.T) {
	check := func(name string, m *topology.Map, parts ...string) {
		t.Helper()
		wantWarning(t, name, AdviseOnCopies(m), parts...)
	}
	check("no zones", cluster("-----", 16, 3))
	check("one zone", cluster("aaaaa", 16, 3))
	check("equal zones", cluster("aabbcc", 16, 3))
	check("a node restarts", down(cluster("aabbcc", 16, 3), "n01"))
	check("one copy", cluster("aabbc", 16, 1))
	check("two copies in two zones", cluster("aabb", 16, 2))
	check("zones of 2, 2 and 1", cluster("aabbc", 16, 3), `zone "a" would leave 4 of 16 partitions below min-in-sync 2; losing zone "b"`, "set the weight to 2 for n05 ")
	check("both copies in one zone", cluster("aaab", 16, 2), `zone "a" would leave 8 of 16 partitions with no replicas`, "weight to 3 for n04")
	check("two zones", cluster("aabb", 16, 3), "add nodes in another zone")
	check("a zone is lost", replan(down(cluster("aabbcc", 16, 3), "n05", "n06")), "start or replace n05, n06")

	m := cluster("aabbc", 16, 3)
	m.Config.MinInSync = 1
	check("one copy is enough for writes", m)

	m = cluster("aabbb", 16, 4)
	m.Node("n01").Weight = 2
	check("equal totals, and a node that cannot take its share", replan(m), `zone "b" would leave 4 of 16`, "equal node weights within each zone", `3 for each node in zone "a"`)

	m = cluster("aabbc", 16, 3)
	m.Node("n05").Weight = 2
	check("the next plan is due", m)
	m.Paused = true
	check("moves are paused", m, "resume rebalancing")
}

var advisedWeight = regexp.MustCompile(`(\d+) for (?:(n\d+)|each node in zone "(\w)")`)

func TestAdvisedWeightsRemoveTheRisk(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		zones := rapid.StringOfN(rapid.RuneFrom([]rune("abcd")), 2, 14, -1).Draw(t, "zones")
		m := cluster(zones, 16, rapid.IntRange(2, min(5, len(zones))).Draw(t, "replicas"))
		m.Config.MinInSync = rapid.IntRange(1, m.Config.ReplicationFactor).Draw(t, "min in sync")
		m.Nodes[0].Weight = rapid.IntRange(1, 3).Draw(t, "weight")
		warning := strings.Join(AdviseOnCopies(replan(m)), "")
		if !hasZones(m) || strings.Contains(warning, "another zone") {
			return
		}
		for _, advice := range advisedWeight.FindAllStringSubmatch(warning, -1) {
			for i, n := range m.Nodes {
				if n.ID == advice[2] || n.Zone == advice[3] {
					m.Nodes[i].Weight, _ = strconv.Atoi(advice[1])
				}
			}
		}
		if risks := risksOf(replan(m)); len(risks) > 0 {
			t.Fatalf("after %q, the risks are %+v", warning, risks)
		}
	})
}

func TestPartitions(t *testing.T) {
	check := func(nodes, partitions int, parts ...string) {
		t.Helper()
		m := cluster(strings.Repeat("-", nodes), partitions, 3)
		wantWarning(t, fmt.Sprint(nodes, " nodes, ", partitions, " partitions"), AdviseOnPartitions(m), parts...)
	}
	check(3, 1)
	check(11, 16)
	check(12, 16, "some nodes hold twice as many", "with 256 partitions")
	check(16, 16)
	check(40, 16, "40 nodes are too many for a partition count of 16", "so 24 of them")
	check(60, 16, "with 1024 partitions")
	check(24, 256)
}
