package raftnode

import (
	"math"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// TestImpossibleTerms exchanges vote requests between two servers in term 7. If a server
// accepted the greatest term, there could be no election any more.
func TestImpossibleTerms(t *testing.T) {
	transport := func(id string) *Transport {
		tr := NewTransport(newTestStreams(t, id, "c"), &Store{writes: &writeWatch{}}, nil, &VoteGate{open: true}, nil, func() uint64 { return 7 }, hclog.NewNullLogger())
		go tr.Serve()
		return tr
	}
	a, b := transport("a/1"), transport("b/1")
	for _, tc := range []struct {
		request, answer uint64
		ok              bool
	}{
		{8, 8, true},
		{8, 8 + maxTermLead, true},
		{7 + maxTermLead, 7 + maxTermLead, true},
		{8 + maxTermLead, 8, false},
		{1_800_000_000_000, 8, true},
		{1 << 43, 8, false},
		{math.MaxUint64, 8, false},
		{8, math.MaxUint64, false},
	} {
		answered := make(chan struct{})
		stop := make(chan struct{})
		go func() {
			defer close(answered)
			select {
			case rpc := <-b.Consumer():
				rpc.Respond(&raft.RequestVoteResponse{Term: tc.answer}, nil)
			case <-stop:
			}
		}()
		var resp raft.RequestVoteResponse
		err := a.RequestVote("b/1", b.LocalAddr(), &raft.RequestVoteRequest{Term: tc.request}, &resp)
		if (err == nil) != tc.ok {
			t.Errorf("request with term %d, answer with %d: %v", tc.request, tc.answer, err)
		}
		close(stop)
		<-answered
	}
}

func TestADeposedLeaderAdoptsTheTermOfItsFollower(t *testing.T) {
	leader := NewTransport(newTestStreams(t, "a/1", "c"), &Store{writes: &writeWatch{}}, nil, &VoteGate{open: true}, nil, nil, hclog.NewNullLogger())
	follower := raft.NewNetworkTransportWithLogger(raftStream{newTestStreams(t, "b/1", "c").raft}, 1, rpcTimeout, hclog.NewNullLogger())
	defer follower.Close()
	go func() {
		rpc := <-follower.Consumer()
		rpc.Respond(&raft.AppendEntriesResponse{Term: 500}, nil)
	}()
	if err := leader.AppendEntries("b/1", follower.LocalAddr(), &raft.AppendEntriesRequest{Term: 7}, new(raft.AppendEntriesResponse)); err != nil {
		t.Fatal(err)
	}
	var resp raft.RequestPreVoteResponse
	err := leader.RequestPreVote("c/1", "", &raft.RequestPreVoteRequest{Term: 8}, &resp)
	if err != nil || resp.Granted || resp.Term != 500 {
		t.Errorf("its next pre-vote returns %+v, %v", resp, err)
	}
}
