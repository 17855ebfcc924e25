package health

import (
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

func TestFastVoters(t *testing.T) {
	for _, tt := range []struct {
		voters, down, avoid, want string
		majority                  int
	}{
		{"abc", "", "a", "bc", 2},
		{"ab", "", "a", "b", 2},
		{"abc", "b", "a", "c", 2},
		{"abcde", "", "ad", "bce", 3},
	} {
		var servers []raft.Server
		var avoid []string
		m := &topology.Map{}
		for _, c := range "abcde" {
			id := string(c)
			s := raft.Server{ID: raft.ServerID(id + "/1"), Suffrage: raft.Nonvoter}
			if strings.Contains(tt.voters, id) {
				s.Suffrage = raft.Voter
			}
			if strings.Contains(tt.avoid, id) {
				avoid = append(avoid, id)
			}
			servers, m.Nodes = append(servers, s), append(m.Nodes, topology.Node{ID: id, RaftID: string(s.ID), Alive: id != tt.down})
		}
		got := ""
		fit, majority := fastVoters(m, servers, avoid)
		for _, s := range fit {
			got += string(s.ID[0])
		}
		if got != tt.want || majority != tt.majority {
			t.Errorf("%+v: the fast voters are %q, and a majority is %d", tt, got, majority)
		}
	}
}
