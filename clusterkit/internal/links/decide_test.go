package links

import (
	"fmt"
	"maps"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// viewOf returns a healthy cluster with a server for each letter. The first one leads, and the first
// five vote. Each partition is a word with the letters of its copies.
func viewOf(letters string, minInSync int, partitions ...string) *View {
	v := &View{Reports: map[string]Report{}, Leader: letters[:1], Map: &topology.Map{}}
	v.Map.Config = topology.Config{ReplicationFactor: 3, MinInSync: minInSync, LeaseDuration: time.Second}
	for i, id := range strings.Split(letters, "") {
		v.Reports[id] = Report{Server: id}
		v.Map.Nodes = append(v.Map.Nodes, topology.Node{ID: id, RaftID: id, Alive: true})
		if i < 5 {
			v.Voters = append(v.Voters, id)
		}
	}
	for _, word := range partitions {
		var p topology.Partition
		for id := range strings.SplitSeq(word, "") {
			p.Members = append(p.Members, topology.Member{Node: id})
		}
		p.InSync = p.Members
		v.Map.Partitions = append(v.Map.Partitions, p)
	}
	return v
}

func (v *View) edit(server string, change func(*Report)) *View {
	report := v.Reports[server]
	change(&report)
	v.Reports[server] = report
	return v
}

// cut makes the first server of each pair fail to reach the second.
func (v *View) cut(pairs ...string) *View {
	for _, pair := range pairs {
		v.edit(pair[:1], func(r *Report) { r.Unreachable = append(r.Unreachable, pair[1:]) })
	}
	return v
}

func (v *View) slow(roundTrip time.Duration, pairs ...string) *View {
	for _, pair := range pairs {
		link := SlowLink{Server: pair[1:], RoundTrip: roundTrip, Usual: time.Millisecond}
		v.edit(pair[:1], func(r *Report) { r.Slow = append(r.Slow, link) })
	}
	return v
}

func (v *View) down(server string) *View {
	delete(v.Reports, server)
	for other := range v.Reports {
		v.cut(other + server)
	}
	return v
}

func describe(roles map[string]Role) string {
	var words []string
	for _, server := range slices.Sorted(maps.Keys(roles)) {
		switch role := roles[server]; {
		case role.Out:
			words = append(words, server+" out")
		case role.Avoided:
			words = append(words, server+" avoided")
		case role.Follows:
			words = append(words, server+" follows")
		}
	}
	return strings.Join(words, ", ")
}

func TestDecide(t *testing.T) {
	three := func() *View { return viewOf("abc", 2, "abc") }
	out := func(r *Report) { r.Role = Role{Out: true, Avoided: true, Follows: true} }
	const far = 100 * time.Millisecond
	for name, tc := range map[string]struct {
		view *View
		want string
	}{
		"a healthy cluster":                   {three(), ""},
		"a node that is down":                 {three().down("c"), ""},
		"a cut between followers":             {three().cut("bc"), "c out"},
		"a choice stays":                      {three().cut("bc").edit("b", out), "b out"},
		"two nodes have stood aside at once":  {three().cut("bc").edit("b", out).edit("c", out), "c out"},
		"the leader stays":                    {three().cut("ba"), "b out"},
		"the ports of the leader":             {three().cut("ba", "ca"), "a out"},
		"no majority would be left":           {three().down("a").cut("bc"), ""},
		"every link is cut":                   {three().cut("ab", "bc", "ca"), ""},
		"two nodes":                           {viewOf("ab", 2, "ab").cut("ab"), ""},
		"the larger clique, not the leader's": {viewOf("abcde", 2, "abc", "cde").cut("ad", "ae"), "a out"},
		"the clique with enough copies":       {viewOf("abcde", 2, "ae", "bcd").cut("de"), "d out"},
		"the voters, not the larger clique":   {viewOf("abcdefg", 2, "abcdefg").cut("af", "ag", "bf", "bg", "cf", "cg", "ad", "ae", "bd", "be", "cd", "ce"), "d out, e out, f out, g out"},
		"an only copy keeps its session":      {viewOf("abc", 1, "a", "b", "c").cut("bc"), "b follows, c avoided"},
		"and needs a leader that reaches it":  {viewOf("abc", 1, "a", "b", "c").cut("ac"), "a follows, c avoided"},
		"slow links of the leader":            {three().slow(far, "ba", "ca"), "a avoided"},
		"one slow link":                       {three().slow(far, "bc"), "c avoided"},
		"the node that loses most packets":    {three().slow(0, "ba").edit("a", func(r *Report) { r.Lossy = true }), "a avoided"},
		"too slow for a lease":                {three().slow(time.Second, "ac", "bc"), "c out"},
		"slow, but needed for the majority":   {three().down("a").slow(far, "bc"), ""},
		"distant on purpose":                  {three().slow(far, "ac", "bc").edit("c", func(r *Report) { r.Distant = true }), ""},
	} {
		if got := describe(Decide(tc.view)); got != tc.want {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}

// TestDecideFindsAServingCliqueAndKeepsIt compares Decide with a search of all subsets.
func TestDecideFindsAServingCliqueAndKeepsIt(t *testing.T) {
	for seed := range uint64(400) {
		rng := rand.New(rand.NewPCG(seed, 0))
		letters := "abcdefghi"[:3+rng.IntN(7)]
		var partitions []string
		for range 4 {
			order := rng.Perm(len(letters))
			partitions = append(partitions, string([]byte{letters[order[0]], letters[order[1]], letters[order[2]]}))
		}
		v := viewOf(letters, 2, partitions...)
		for range 1 + rng.IntN(len(letters)) {
			order := rng.Perm(len(letters))
			v.cut(string([]byte{letters[order[0]], letters[order[1]]}))
		}
		serves := func(set servers) bool {
			_, cut := newGraph(set, v.cuts()).worst()
			return !cut && v.hasMajority(set) && v.copiesIn(set).writable == len(partitions)
		}
		largest := 0
		for set := range uint(1) << len(letters) {
			if serves(v.running().only(func(s string) bool { return set>>(s[0]-'a')&1 == 1 })) {
				largest = max(largest, bits.OnesCount(set))
			}
		}
		roles := Decide(v)
		kept := v.running().only(func(s string) bool { return !roles[s].Out })
		if largest > 0 && (!serves(kept) || len(kept) != largest) {
			t.Fatalf("seed %d: %v are kept, but a clique of %d serves: %+v", seed, kept, largest, v.Reports)
		}
		for server, role := range roles {
			v.edit(server, func(r *Report) { r.Role = role })
		}
		if again := Decide(v); !maps.Equal(again, roles) {
			t.Fatalf("seed %d: first %s, then %s", seed, describe(roles), describe(again))
		}
	}
}

func TestANodeIsNotSpareWhileAPartitionWaitsForIt(t *testing.T) {
	v := viewOf("abcd", 2, "abcd")
	if !v.IsSpare("a") {
		t.Error("a is needed, although three other copies are in sync")
	}
	v.Map.Partitions[0].InSync = v.Map.Partitions[0].Members[:2]
	if v.IsSpare("a") || !v.IsSpare("c") {
		t.Errorf("with a and b in sync, a is spare: %t, and c: %t", v.IsSpare("a"), v.IsSpare("c"))
	}
}

func TestAnEmptyLearnerReplacesNoReplica(t *testing.T) {
	v := viewOf("abcde", 2, "abcd")
	v.Map.Partitions[0].InSync = v.Map.Partitions[0].Members[:2]
	delete(v.Reports, "b")
	if v.IsSpare("c") || !v.IsSpare("e") {
		t.Errorf("with only a in sync and up, c is spare: %t, and e: %t", v.IsSpare("c"), v.IsSpare("e"))
	}
	v.Leader = "e"
	if roles := Decide(v.cut("ce")); roles["c"].Out || !roles["e"].Out {
		t.Errorf("the partition needs c, but the roles are %s", describe(roles))
	}
}

func TestDecideEndsSoonWithManyCuts(t *testing.T) {
	v := viewOf("abcde", 2, "abc")
	for i := range 100 {
		server := fmt.Sprint("n", i)
		v.Reports[server] = Report{Server: server, Unreachable: []string{fmt.Sprint("n", i^1)}}
	}
	if roles := Decide(v); len(roles) != 50 {
		t.Errorf("%d servers stand aside, want one of each pair", len(roles))
	}
}

func TestWarnings(t *testing.T) {
	three := func() *View { return viewOf("abc", 2, "abc") }
	for want, v := range map[string]*View{
		"": three().down("c"),
		"the network is cut between c and b. c is running, but is excluded": three().cut("bc", "cb"),
		"the network is cut from b to c. c is running":                      three().cut("bc"),
		"the network is cut from b, c, d and 3 more to a. a is running":     viewOf("abcdefg", 2, "abc").cut("ba", "ca", "da", "ea", "fa", "ga"),
		"the network is cut from b to c. Some requests fail":                three().down("a").cut("bc"),

		"the network is slow between c and a, b: round-trip time is 100ms, compared with 1ms on other links. c hands over": three().slow(100*time.Millisecond, "ac", "bc"),
	} {
		for server, role := range Decide(v) {
			v.edit(server, func(r *Report) { r.Role = role })
		}
		got := (&State{view: *v}).Warnings()
		if len(got) != min(1, len(want)) || len(got) > 0 && !strings.HasPrefix(got[0], want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
