package raftnode

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// refusingFollower responds to append requests without a real Raft server. It
// alternately accepts and refuses entries, until it has refused ten times. It
// refuses only when the leader has more to send.
type refusingFollower struct {
	// newerTerm makes it refuse with a term that is newer than the leader's.
	newerTerm bool
	// applied receives a token for each entry that the test may give the
	// leader.
	applied chan struct{}
	// caughtUp is closed when it accepts entries after the last refusal.
	caughtUp chan struct{}

	last       uint64
	refuseNext bool
	refused    int
}

func (f *refusingFollower) run(ctx context.Context, requests <-chan raft.RPC) {
	for {
		select {
		case rpc := <-requests:
			rpc.Respond(f.answer(ctx, rpc.Command.(*raft.AppendEntriesRequest)), nil)
		case <-ctx.Done():
			return
		}
	}
}

func (f *refusingFollower) answer(ctx context.Context, req *raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
	resp := &raft.AppendEntriesResponse{Term: req.Term, LastLog: f.last, NoRetryBackoff: true}
	if len(req.Entries) == 0 {
		resp.Success = true
		return resp
	}
	if f.refuseNext && f.refused < 10 {
		f.refuseNext = false
		f.refused++
		if f.newerTerm {
			resp.Term++
		}
		for range 2 * cap(f.applied) {
			select {
			case <-f.applied:
			case <-ctx.Done():
			}
		}
		return resp
	}
	if resp.Success = req.PrevLogEntry <= f.last; resp.Success {
		f.refuseNext = true
		f.last = req.Entries[len(req.Entries)-1].Index
		if f.refused == 10 {
			f.refused++
			close(f.caughtUp)
		}
	}
	return resp
}

// TestReplicationGoesOnAfterRefusals makes a follower refuse entries while the
// leader has more to send. With pipelined replication, hashicorp/raft 1.8.0
// could then block permanently: the follower got no more entries, and Shutdown
// hung.
func TestReplicationGoesOnAfterRefusals(t *testing.T) {
	for name, newerTerm := range map[string]bool{"refused entries": false, "newer term": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := &refusingFollower{newerTerm: newerTerm, applied: make(chan struct{}, 4), caughtUp: make(chan struct{})}
			peer := newTestStreams(t, "n2/s2", "c")
			follower := raft.NewNetworkTransportWithLogger(raftStream{peer.raft}, 1, rpcTimeout, hclog.NewNullLogger())
			defer follower.Close()
			go f.run(peer.ctx, follower.Consumer())

			r := startLoneVoter(t, raft.Server{Suffrage: raft.Nonvoter, ID: "n2/s2", Address: follower.LocalAddr()})
			deadline := time.After(testTimeout)
			for caughtUp := false; !caughtUp; {
				// Apply fails while the node is between two terms as the
				// leader.
				if r.Apply(nil, 0).Error() == nil {
					select {
					case f.applied <- struct{}{}:
					default:
					}
				}
				select {
				case <-f.caughtUp:
					caughtUp = true
				case <-deadline:
					t.Fatal("the follower got no entries after its refusals")
				case <-time.After(5 * time.Millisecond):
				}
			}
			ended := make(chan error, 1)
			go func() { ended <- r.Shutdown().Error() }()
			select {
			case err := <-ended:
				if err != nil {
					t.Error(err)
				}
			case <-time.After(testTimeout):
				t.Error("Raft does not shut down")
			}
		})
	}
}

// startLoneVoter starts a Raft server on this package's transport. It elects
// itself and replicates to the other server.
func startLoneVoter(t *testing.T, other raft.Server) *raft.Raft {
	t.Helper()
	log := hclog.NewNullLogger()
	transport := NewTransport(newTestStreams(t, "n1/s1", "c"), &Store{writes: &writeWatch{}}, nil, &VoteGate{open: true}, func(raft.ServerID, uint64) bool { return true }, func() uint64 { return 0 }, log)
	config := raftConfig("n1/s1", nil, log)
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = 50*time.Millisecond, 50*time.Millisecond, 50*time.Millisecond
	store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	servers := raft.Configuration{Servers: []raft.Server{{ID: config.LocalID, Address: transport.LocalAddr()}, other}}
	err := raft.BootstrapCluster(config, store, store, snapshots, transport, servers)
	r, startErr := raft.NewRaft(config, &raft.MockFSM{}, store, store, snapshots, transport)
	if err := errors.Join(err, startErr); err != nil {
		t.Fatal(err)
	}
	return r
}
