package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

func at(term, index uint64) LogEnd { return LogEnd{Term: term, Index: index} }

func newTestGate(upToDate *bool) *VoteGate {
	return NewVoteGate("a", protocol.Latest, func() []raft.ServerID { return []raft.ServerID{"a", "b", "c"} }, func() bool { return *upToDate })
}

// A node that has just started votes only for a candidate whose log is at least
// as long as those of all other voters. This ends when a leader has brought the
// node up to date.
func TestVoteGate(t *testing.T) {
	upToDate := false
	g := newTestGate(&upToDate)
	want := func(what string, candidate LogEnd, want bool) {
		t.Helper()
		if got := g.supports("b", candidate); got != want {
			t.Errorf("%s: supports %+v: %v, want %v", what, candidate, got, want)
		}
	}
	want("nobody has answered", at(9, 9), false)
	g.RecordLogEnd("b", at(2, 50))
	want("c has not answered", at(2, 50), false)
	g.RecordLogEnd("c", at(3, 40))
	want("the log of c reaches further", at(2, 50), false)
	want("the log of the candidate is shorter", at(3, 39), false)
	want("all have answered", at(3, 40), true)
	g.RecordLogEnd("b", LogEnd{Term: 3, Index: 39, UpToDate: true})
	want("the candidate was up to date since it started", at(3, 40), true)
	want("the candidate has missed an entry since", at(3, 39), false)
	want("the candidate has missed a term since", at(2, 50), false)
	g.RecordLogEnd("b", at(3, 39))
	upToDate = true
	want("a leader has registered this process", at(1, 1), true)
	upToDate = false
	want("the gate stays open", at(1, 1), true)
}

func TestVoteGateSkipsTermsThatMayHaveHadALeader(t *testing.T) {
	g := newTestGate(new(bool))
	want := func(what string, term uint64, want bool) {
		t.Helper()
		if skip := g.skipTerms(&raft.RequestPreVoteRequest{Term: term, LastLogTerm: 2}); (skip != nil) != want {
			t.Errorf("%s: the response is %+v, want a skip: %t", what, skip, want)
		}
	}
	g.RecordLogEnd("b", at(2, 50))
	want("c has not responded", 3, true)
	want("the candidate has already skipped terms", 3+protocol.ForgottenTerms, false)
	g.RecordLogEnd("c", at(3, 40))
	want("c has entries of the term", 3, true)
	want("no voter has entries of the term", 4, false)
	g.expired = true
	want("the candidate may win although c has more entries", 4, true)
}

func TestAnEarlierProtocolSkipsOnlyTermsThatItsNodesAccept(t *testing.T) {
	g := newTestGate(new(bool))
	g.clusterProtocol = protocol.ClockTerms - 1
	if skip := g.skipTerms(&raft.RequestPreVoteRequest{Term: 3, LastLogTerm: 2}); skip.Term > maxTermLead {
		t.Errorf("the new term is %d", skip.Term)
	}
}

func TestARestartedQuorumSkipsTermsWhileItWaits(t *testing.T) {
	transport := &Transport{gate: newTestGate(new(bool))}
	want := func(what string, want bool) {
		t.Helper()
		var response raft.RequestPreVoteResponse
		err := transport.RequestPreVote("b", "", &raft.RequestPreVoteRequest{Term: 3, LastLogTerm: 2}, &response)
		if skips := response.Term > protocol.ForgottenTerms; err != nil || response.Granted || skips != want {
			t.Errorf("%s: the response is %+v, %v, want a skip: %t", what, response, err, want)
		}
	}
	want("the node is alone", false)
	transport.gate.RecordLogEnd("b", LogEnd{Term: 2, UpToDate: true})
	want("b may follow a leader", false)
	transport.gate.RecordLogEnd("b", at(2, 0))
	want("b has restarted too", true)
}

func TestVoteGateExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		upToDate := false
		g := newTestGate(&upToDate)
		go g.Expire(t.Context())
		time.Sleep(voteGateTimeout - 1)
		if g.supports("b", at(1, 1)) {
			t.Error("the gate is open too early")
		}
		time.Sleep(2 * time.Nanosecond)
		if !g.supports("b", at(1, 1)) {
			t.Error("a voter that never returns keeps the gate closed")
		}
	})
}
