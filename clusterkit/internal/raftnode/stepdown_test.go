package raftnode

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

func TestALeaderThatStepsDownSendsNothingMoreInItsTerm(t *testing.T) {
	leader := &Transport{}
	leader.StepDown(7)
	var resp raft.AppendEntriesResponse
	if err := leader.appendOnce("b", "", &raft.AppendEntriesRequest{Term: 7}, &resp); !errors.Is(err, errSteppingDown) {
		t.Errorf("a heartbeat returns %v", err)
	}
	err := leader.appendOnce("b", "", &raft.AppendEntriesRequest{Term: 7, PrevLogEntry: 3}, &resp)
	if err != nil || resp.Success || resp.Term <= 7 {
		t.Errorf("an append returns %+v, %v", resp, err)
	}
	if leader.mustStepDown(8) {
		t.Error("the server may not lead the next term")
	}
}
