package controller

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
)

func TestProtocolIsSkippedOnlyWithAMajorityAndNoOlderProgram(t *testing.T) {
	const current, older, silent = programCurrent, programOlder, programUnknown
	for name, tc := range map[string]struct {
		voters, others []program
		older          []string
		waits          bool
	}{
		"a single node":             {voters: []program{current}},
		"a voter is down":           {voters: []program{current, current, silent}},
		"half of the voters":        {voters: []program{current, silent}, waits: true},
		"only voters count":         {voters: []program{current, silent, silent}, others: []program{current, current}, waits: true},
		"an older voter":            {voters: []program{current, current, older}, older: []string{"n2"}},
		"an older one with no vote": {voters: []program{current}, others: []program{older}, older: []string{"n1"}},
		"older and silent voters":   {voters: []program{current, older, silent}, older: []string{"n1"}},
	} {
		var servers []serverProgram
		for i, p := range slices.Concat(tc.voters, tc.others) {
			s := raft.Server{ID: raft.ServerID(raftnode.ServerID(fmt.Sprint("n", i), "store"))}
			if i >= len(tc.voters) {
				s.Suffrage = raft.Nonvoter
			}
			servers = append(servers, serverProgram{s, p})
		}
		got, err := olderServers(servers)
		if !slices.Equal(got, tc.older) || (err != nil) != tc.waits {
			t.Errorf("%s: the older nodes are %v, with the error %v", name, got, err)
		}
	}
}
