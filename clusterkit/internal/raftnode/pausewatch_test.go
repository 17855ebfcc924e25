package raftnode

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestAPausedLeaderSendsNothingMoreInItsTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := &Transport{}
		leader.pauses.observe(7)
		<-time.After(2 * maxLeaderPause)
		var resp raft.AppendEntriesResponse
		if err := leader.appendOnce("b", "", &raft.AppendEntriesRequest{Term: 7}, &resp); !errors.Is(err, errSteppingDown) {
			t.Errorf("a heartbeat returns %v", err)
		}
		err := leader.appendOnce("b", "", &raft.AppendEntriesRequest{Term: 7, PrevLogEntry: 3}, &resp)
		if err != nil || resp.Success || resp.Term <= 7 {
			t.Errorf("an append returns %+v, %v", resp, err)
		}

		go leader.pauses.run(t.Context(), func() uint64 { return 8 })
		<-time.After(time.Minute)
		if leader.pauses.observe(8) {
			t.Error("an idle process counts as paused in the next term")
		}
	})
}
