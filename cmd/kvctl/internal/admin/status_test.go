package admin

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func TestIncompleteUpgrade(t *testing.T) {
	node := func(id string, protocol int, alive bool) client.Node {
		return client.Node{ID: id, Protocol: protocol, Alive: alive}
	}
	for _, tc := range []struct {
		nodes []client.Node
		want  string
	}{
		{[]client.Node{node("a", 1, true), node("b", 1, false)}, ""},
		{[]client.Node{node("a", 2, true), node("b", 1, true), node("c", 2, false)}, "b, c must run the new version"},
	} {
		var out strings.Builder
		if err := printTable(&out, &client.Status{Leader: "a", Protocol: 1, Nodes: tc.nodes}); err != nil {
			t.Fatal(err)
		}
		if got := out.String(); strings.Contains(got, "upgrade") != (tc.want != "") || !strings.Contains(got, tc.want) {
			t.Errorf("%+v: %s", tc.nodes, got)
		}
	}
}
