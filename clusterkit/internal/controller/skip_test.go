package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
)

func TestProtocolIsSkippedOnlyWithAMajorityAndNoOlderProgram(t *testing.T) {
	const current, older, silent = raftnode.ProgramCurrent, raftnode.ProgramOlder, raftnode.ProgramUnknown
	for name, tc := range map[string]struct {
		voters, others []raftnode.Program
		want           string
	}{
		"a single node":             {voters: []raftnode.Program{current}},
		"a voter is down":           {voters: []raftnode.Program{current, current, silent}},
		"half of the voters":        {voters: []raftnode.Program{current, silent}, want: "only 1 of 2 voters"},
		"only voters count":         {voters: []raftnode.Program{current, silent, silent}, others: []raftnode.Program{current, current}, want: "only 1 of 3 voters"},
		"an older voter":            {voters: []raftnode.Program{current, current, older}, want: "n2 runs an older program"},
		"an older one with no vote": {voters: []raftnode.Program{current}, others: []raftnode.Program{older}, want: "n1 runs an older program"},
		"older and silent voters":   {voters: []raftnode.Program{current, older, silent}, want: "n1 runs an older program"},
	} {
		var servers []serverProgram
		for i, p := range slices.Concat(tc.voters, tc.others) {
			s := raft.Server{ID: raft.ServerID(state.ServerID(fmt.Sprint("n", i), "store"))}
			if i >= len(tc.voters) {
				s.Suffrage = raft.Nonvoter
			}
			servers = append(servers, serverProgram{s, p})
		}
		err := checkPrograms(servers)
		if (err == nil) != (tc.want == "") || err != nil && !strings.HasPrefix(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", name, err, tc.want)
		}
	}
}
