package majority

import (
	"slices"
	"strings"
	"testing"
)

// parse reads nodes as "id word ...", separated by commas. The first one is the leader. The word
// "disk" makes a voter that belongs to no node.
func parse(text string, replicationFactor int) Cluster {
	c := Cluster{ReplicationFactor: replicationFactor}
	for part := range strings.SplitSeq(text, ", ") {
		words := strings.Fields(part)
		has := func(word string) bool { return slices.Contains(words, word) }
		n := Node{ID: words[0], RaftID: words[0] + "/1", Up: !has("down"), Draining: has("drained")}
		if !has("follows") {
			c.Voters = append(c.Voters, n.RaftID)
		}
		if !has("disk") {
			c.Nodes = append(c.Nodes, n)
		}
	}
	c.Leader = c.Nodes[0].ID
	return c
}

func TestWhyNotStop(t *testing.T) {
	for _, tc := range []struct {
		nodes  string
		copies int
		want   string
	}{
		{"a", 3, ""},
		{"a, b", 3, ""},
		{"a, b follows", 3, ""},
		{"a, b, c", 3, ""},
		{"a, b, c, d, e down", 3, ""},
		{"a, b, c follows", 3, "2 of 2 voters are up: wait until more nodes vote"},
		{"a, b, c follows, lost disk", 3, "2 of 3 voters are up: wait"},
		{"a, b, c down", 2, "2 of 3 voters are up: start or remove c"},
		{"a, b, c, d down", 3, "3 of 4 voters are up: start or remove d"},
		{"a, b, c, d down, e down", 3, "3 of 5 voters are up: start or remove d, e"},

		{"x, y, a drained, b drained, c drained, z follows", 3, "a stop of a, b, c would cost the Raft majority, because only 2 of 5 voters are up and not drained: wait"},
		{"x, y, z, a drained, b drained", 3, "keep a, b running"},
		{"w, x, y, z follows, a drained, v", 3, "keep a running"},
		{"a drained, x, y", 2, "a is drained, but has not handed the Raft leadership over"},
		{"x, y, z, a drained follows, b drained follows down", 3, ""},
		{"x, y, a drained", 2, ""},
		{"x, y, a drained down, b drained follows", 2, ""},
		{"x, a drained follows down", 1, ""},
		{"x, y, a drained down", 2, ""},
		{"x, y, a drained follows down, b drained follows down, c drained down", 2, ""},
		{"x, y, a drained down", 3, "2 of 3 voters are up: start or remove a"},
		{"x, a drained follows down", 2, "1 of 1 voters are up: start or remove a"},
		{"x, y, a drained down, b drained down", 2, "2 of 4 voters are up: start or remove a, b"},
		{"x, a drained follows down, y follows down", 1, "1 of 1 voters are up: start or remove y"},
		{"x, y, a drained follows down, z down", 2, "2 of 3 voters are up: start or remove z"},
		{"x, y, z follows, a drained follows down", 2, "2 of 2 voters are up: wait until more nodes vote"},
		{"x, y down, a drained", 2, "a stop of a would cost the Raft majority, because only 1 of 3 voters are up and not drained: start or remove y"},
		{"x, a drained follows, b drained follows down", 1, ""},
		{"a drained, b drained, c drained", 3, "add nodes, or undrain some"},
	} {
		got := parse(tc.nodes, tc.copies).WhyNotStop()
		if (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %q, want %q", tc.nodes, got, tc.want)
		}
	}
}
