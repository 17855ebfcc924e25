package membership

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// relayTimeout is shorter, because the announcing node waits for the answer.
const relayTimeout = 300 * time.Millisecond

// announceBackoff is the delay between two announcements.
var announceBackoff = sleep.Backoff{Min: 50 * time.Millisecond, Max: time.Second}

// announce sends this node's address to the others while it has no lease, and learns
// theirs. The addresses are kept in memory. The map is corrected when the node has
// found the leader and registers.
func (ms *Membership) announce() {
	warned := raftnode.NewRecentMessages()
	var inUse lease.Conflict
	rejoin := rejoiner{ms: ms, warned: warned}
	for delay := announceBackoff.Min; ms.Life.InCluster().Err() == nil; delay = announceBackoff.Next(delay) {
		if ms.HoldsLease() || ms.Dir.Identity().ClusterUUID == "" {
			delay, inUse = announceBackoff.Min, lease.Conflict{}
			ms.rollCall.Store(nil)
			_ = sleep.For(ms.Life.InCluster(), announceBackoff.Max)
			continue
		}
		var conflict error
		for _, err := range ms.announceOnce(ms.Life.InCluster()) {
			switch {
			case ms.Life.InCluster().Err() != nil:
				return
			case errors.Is(err, fault.ErrJoinRefused):
				ms.Fail(err)
				return
			case errors.Is(err, fault.ErrNodeIDInUse):
				conflict = err
			case errors.Is(err, fault.ErrAnotherCluster) && !warned.Seen(err.Error()):
				ms.Log.Warn("JoinAddr points to another cluster", "error", err)
			case errors.Is(err, hostport.ErrNotHTTP) && !warned.Seen(err.Error()):
				ms.Log.Warn("JoinAddr has a wrong port", "error", err)
			case errors.Is(err, transport.ErrAddressErased) && delay == announceBackoff.Max && !warned.Seen(err.Error()):
				ms.Log.Warn("waiting for another node of this fork", "error", err)
			case err != nil:
				ms.Log.Debug("cannot announce the address of this node", "error", err)
			}
		}
		if conflict == nil && delay == announceBackoff.Max {
			conflict = rejoin.try(ms.Life.InCluster())
		}
		if inUse.Outlasts(conflict, ms.leaseDuration()) {
			ms.Fail(fmt.Errorf("%w: %w", fault.ErrJoinRefused, conflict))
			return
		}
		_ = sleep.For(ms.Life.InCluster(), delay)
	}
}

// announceOnce sends the announcement to all known addresses in parallel: to JoinAddr
// by HTTP, and to the Raft voters, one of which is or will be the leader. It returns
// when all have answered or failed, and records which voters have answered.
func (ms *Membership) announceOnce(ctx context.Context) []error {
	ctx, cancel := context.WithTimeout(ctx, joining.AnnounceTimeout)
	defer cancel()
	request := joining.AnnounceRequest{ClusterUUID: ms.Dir.Identity().ClusterUUID, From: ms.Announcement(), Log: ms.LogEnd(), Claim: ms.claim()}
	var wg sync.WaitGroup
	var mu sync.Mutex
	var errs []error
	var vacant atomic.Bool
	tell := func(whom string, call func() (joining.AnnounceResponse, error)) {
		wg.Go(func() {
			answer, err := call()
			if err == nil {
				err = fault.FromCode(answer.Code, answer.Message)
			}
			for _, a := range answer.Known {
				ms.AddressBook.Record(a)
			}
			if answer.Vacant {
				vacant.Store(true)
			}
			if err != nil {
				mu.Lock()
				defer mu.Unlock()
				errs = append(errs, fmt.Errorf("%s: %w", whom, err))
			}
		})
	}
	wg.Go(func() { // a lookup of JoinAddr must not delay the requests to the voters
		for _, addr := range ms.Candidates(ctx) {
			tell(addr, func() (joining.AnnounceResponse, error) {
				answer, err := httpapi.AnnounceEndpoint.Call(ctx, ms.Dialer.Unchecked, addr, request)
				return answer, explainWrongPort(err)
			})
		}
	})
	servers := ms.AddressBook.Voters()
	answered := make([]bool, len(servers))
	for i, id := range servers {
		if answered[i] = string(id) == request.From.Server; !answered[i] {
			tell(string(id), func() (joining.AnnounceResponse, error) {
				peer, err := ms.AddressBook.ServerAddr(id)
				if err != nil {
					return joining.AnnounceResponse{}, err
				}
				answer, err := joining.AnnounceCall.Call(ctx, ms.Ports.Client, string(peer), request)
				answered[i] = err == nil
				if answered[i] && answer.Code == fault.CodeOK {
					ms.VoteGate.RecordLogEnd(id, answer.Log)
				}
				return answer, err
			})
		}
	}
	wg.Wait()
	result := newRollCall(servers, answered)
	result.vacant = vacant.Load()
	ms.rollCall.Store(result)
	return errs
}

// Announcement returns that of this node.
func (ms *Membership) Announcement() raftnode.Announcement {
	id := ms.Dir.Identity()
	return raftnode.Announcement{Server: ms.ServerID(), Incarnation: id.Incarnation, Starts: id.Starts, RaftAddr: ms.Configured().RaftAddr}
}

// LogEnd returns the end of this node's log. Raft must be running.
func (ms *Membership) LogEnd() raftnode.LogEnd {
	return raftnode.LogEndOf(ms.Raft(), ms.Registered())
}

// HandleAnnouncement records the announcement of another node. It forwards it to the
// leader and answers with the known addresses. The error matches ErrJoinRefused if that
// node was removed, and fault.ErrNodeIDInUse while another process holds its session.
func (ms *Membership) HandleAnnouncement(ctx context.Context, req joining.AnnounceRequest) (joining.AnnounceResponse, error) {
	own := ms.Dir.Identity().ClusterUUID
	server := raft.ServerID(req.From.Server)
	switch {
	case own == "":
		return joining.AnnounceResponse{}, httpapi.NoClusterError{}
	case req.ClusterUUID != own && wasLost(ms.Map(), req.ClusterUUID, server):
		return joining.AnnounceResponse{}, errLost(server, own)
	case req.ClusterUUID != own:
		return joining.AnnounceResponse{}, fmt.Errorf("%w: %s", fault.ErrAnotherCluster, joining.OtherCluster(req.ClusterUUID, own))
	case !req.From.IsUsable():
		return joining.AnnounceResponse{}, fmt.Errorf("%w: server and raft_addr are required", fault.ErrBadRequest)
	case ms.Raft() == nil || ms.Life.IsStopping():
		return joining.AnnounceResponse{}, fmt.Errorf("%w: this node is not running", fault.ErrNoLeader)
	}
	if ms.mayEnd(ctx, server) {
		return joining.AnnounceResponse{}, joining.ErrRemoved(server)
	}
	if err := ms.checkClaim(ctx, req.Claim); err != nil {
		return joining.AnnounceResponse{}, err
	}
	ms.AddressBook.Record(req.From)
	ms.VoteGate.RecordLogEnd(server, req.Log)
	if leader, err := ms.Proposer.LeaderAddr(); err == nil && !req.Relayed {
		if id, _ := raftnode.SplitPeerAddr(leader); id != req.From.Server {
			req.Relayed = true
			ctx, cancel := context.WithTimeout(ctx, relayTimeout)
			defer cancel()
			answer, err := joining.AnnounceCall.Call(ctx, ms.Ports.Client, leader, req)
			if err != nil {
				ms.Log.Debug("cannot forward an announcement to the leader", "error", err)
			}
			if err := fault.FromCode(answer.Code, answer.Message); errors.Is(err, fault.ErrJoinRefused) {
				return joining.AnnounceResponse{}, err
			}
			for _, a := range answer.Known {
				ms.AddressBook.Record(a)
			}
		}
	}
	vacant := ms.HoldsLease() && req.Claim.Holder(ms.Map()) == nil
	return joining.AnnounceResponse{Known: append(ms.AddressBook.Known(), ms.Announcement()), Log: ms.LogEnd(), Vacant: vacant}, nil
}

// wasLost reports whether a server still belongs to the cluster from which this one was
// recovered without it. The map may be nil.
func wasLost(m *topology.Map, cluster string, id raft.ServerID) bool {
	return m != nil && m.RecoveredFrom != "" && m.RecoveredFrom == cluster && voters.WasRemoved(m, id)
}

// lostReason marks the refusal of a lost node. It has the code of any other refusal.
const lostReason = "the survivors were recovered without"

func errLost(id raft.ServerID, cluster string) error {
	return fmt.Errorf("%w: "+lostReason+" %s, as cluster %s: keep this node off, or move its DataDir aside and start it with an empty one to let it join", fault.ErrJoinRefused, raftnode.NodeIDOf(string(id)), cluster)
}
