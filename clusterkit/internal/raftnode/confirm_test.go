package raftnode

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestOnlyFreshAnswersOfVotersConfirmALeader(t *testing.T) {
	servers := []raft.Server{
		{ID: "leader", Suffrage: raft.Voter},
		{ID: "voter-1", Suffrage: raft.Voter},
		{ID: "voter-2", Suffrage: raft.Voter},
		{ID: "listener", Suffrage: raft.Nonvoter},
	}
	const term = 5
	a := newAnswers()
	sentBefore := a.currentRound()
	round := a.beginRound()
	confirmed := func() bool { return a.hasMajority(servers, "leader", term, round) }

	a.record("voter-1", term-1, round)
	if confirmed() {
		t.Error("an answer in an earlier term counts")
	}
	a.record("voter-1", term, sentBefore)
	if confirmed() {
		t.Error("the answer to an earlier request counts")
	}
	a.record("listener", term, round)
	a.record("removed", term, round)
	if confirmed() {
		t.Error("a server without a vote counts")
	}
	a.record("voter-2", term, a.beginRound())
	if !confirmed() {
		t.Error("two of three voters are not enough")
	}
	if a.hasMajority(servers[1:], "leader", term, round) {
		t.Error("a leader counts itself after it has lost its vote")
	}
	a.record("voter-2", term+1, a.beginRound())
	if confirmed() {
		t.Error("an answer in a later term counts")
	}
}
