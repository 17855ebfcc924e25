package clusterkit

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/addresses"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/admission"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/protocol0"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

const (
	// relayTimeout is shorter, because the announcing node waits for the answer.
	relayTimeout     = 300 * time.Millisecond
	minAnnounceDelay = 50 * time.Millisecond
	maxAnnounceDelay = time.Second
)

// announce sends this node's address to the others while it has no lease, and learns
// theirs. The addresses are kept in memory. The map is corrected when the node has
// found the leader and registers.
func (ck *ClusterKit) announce() {
	warned := raftnode.NewRecentMessages()
	var inUse lease.Conflict
	rejoin := rejoiner{ck: ck, warned: warned}
	for delay := minAnnounceDelay; ck.inCluster.Err() == nil; delay = min(2*delay, maxAnnounceDelay) {
		if ck.HoldsLease() || ck.dir.Identity().ClusterUUID == "" {
			delay, inUse = minAnnounceDelay, lease.Conflict{}
			ck.rollCall.Store(nil)
			_ = sleep.For(ck.inCluster, maxAnnounceDelay)
			continue
		}
		var conflict error
		for _, err := range ck.announceOnce(ck.inCluster) {
			switch {
			case ck.inCluster.Err() != nil:
				return
			case errors.Is(err, ErrJoinRefused):
				ck.fail(err)
				return
			case errors.Is(err, raftnode.ErrUnconverted) && protocol0.Pending(ck.dir.Identity()):
				ck.log.Warn("a node refuses this converted one", "error", err)
				ck.fail(errOldRelease("another node"))
				return
			case errors.Is(err, fault.ErrNodeIDInUse):
				conflict = err
			case errors.Is(err, fault.ErrAnotherCluster) && !warned.Seen(err.Error()):
				ck.log.Warn("JoinAddr points to another cluster", "error", err)
			case errors.Is(err, errAddressErased) && delay == maxAnnounceDelay && !warned.Seen(err.Error()):
				ck.log.Warn("waiting for another node of this fork", "error", err)
			case err != nil:
				ck.log.Debug("cannot announce the address of this node", "error", err)
			}
		}
		if conflict == nil && delay == maxAnnounceDelay {
			conflict = rejoin.try(ck.inCluster)
		}
		if inUse.Outlasts(conflict, ck.leaseDuration()) {
			ck.fail(fmt.Errorf("%w: %w", ErrJoinRefused, conflict))
			return
		}
		_ = sleep.For(ck.inCluster, delay)
	}
}

// announceOnce sends the announcement to all known addresses in parallel: to JoinAddr
// by HTTP, and to the Raft voters, one of which is or will be the leader. It returns
// when all have answered or failed, and records which voters have answered.
func (ck *ClusterKit) announceOnce(ctx context.Context) []error {
	ctx, cancel := context.WithTimeout(ctx, admission.AnnounceTimeout)
	defer cancel()
	request := admission.AnnounceRequest{ClusterUUID: ck.dir.Identity().ClusterUUID, From: ck.announcement(), Log: ck.logEnd(), Claim: ck.claim()}
	var wg sync.WaitGroup
	var mu sync.Mutex
	var errs []error
	var vacant atomic.Bool
	tell := func(whom string, call func(*admission.AnnounceResponse) error) {
		wg.Go(func() {
			var answer admission.AnnounceResponse
			err := call(&answer)
			if err == nil {
				err = fault.FromCode(answer.Code, answer.Message)
			}
			for _, a := range answer.Known {
				ck.addressBook.Record(a)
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
		for _, addr := range ck.candidates(ctx) {
			tell(addr, func(answer *admission.AnnounceResponse) error {
				return askNode(ctx, ck.http, addr, httpapi.PathAnnounceHTTP, request, answer)
			})
		}
	})
	servers := ck.addressBook.Voters()
	answered := make([]bool, len(servers))
	for i, id := range servers {
		if answered[i] = string(id) == request.From.Server; !answered[i] {
			tell(string(id), func(answer *admission.AnnounceResponse) error {
				peer, err := ck.addressBook.ServerAddr(id)
				if err != nil {
					return err
				}
				if err := ck.net.client.Call(ctx, string(peer), pathAnnounce, request, answer); err != nil {
					return err
				}
				if answered[i] = true; answer.Code == fault.CodeOK {
					ck.voteGate.RecordLogEnd(id, answer.Log)
				}
				return nil
			})
		}
	}
	wg.Wait()
	result := newRollCall(servers, answered)
	result.vacant = vacant.Load()
	ck.rollCall.Store(result)
	return errs
}

// announcement returns that of this node.
func (ck *ClusterKit) announcement() addresses.Announcement {
	id := ck.dir.Identity()
	return addresses.Announcement{Server: ck.serverID(), Incarnation: id.Incarnation, Starts: id.Starts, RaftAddr: ck.self.Load().RaftAddr}
}

// logEnd returns the end of this node's log. Raft must be running.
func (ck *ClusterKit) logEnd() raftnode.LogEnd {
	return raftnode.LogEndOf(ck.addressBook.Raft.Load(), ck.registered())
}

// handleAnnouncement records the announcement of another node. It forwards it to the
// leader and answers with the known addresses. The error matches ErrJoinRefused if that
// node was removed, and fault.ErrNodeIDInUse while another process holds its session.
func (ck *ClusterKit) handleAnnouncement(ctx context.Context, req admission.AnnounceRequest) (admission.AnnounceResponse, error) {
	own := ck.dir.Identity().ClusterUUID
	server := raft.ServerID(req.From.Server)
	switch {
	case own == "":
		return admission.AnnounceResponse{}, httpapi.NoClusterError{}
	case req.ClusterUUID != own && wasLost(ck.Map(), req.ClusterUUID, server):
		return admission.AnnounceResponse{}, errLost(server, own)
	case req.ClusterUUID != own:
		return admission.AnnounceResponse{}, fmt.Errorf("%w: this node belongs to cluster %s, not %s", fault.ErrAnotherCluster, own, req.ClusterUUID)
	case !req.From.IsUsable():
		return admission.AnnounceResponse{}, fmt.Errorf("%w: server and raft_addr are required", fault.ErrBadRequest)
	case ck.addressBook.Raft.Load() == nil || ck.stopping.Load():
		return admission.AnnounceResponse{}, fmt.Errorf("%w: this node is not running", ErrNoLeader)
	}
	if ck.mayEnd(ctx, server) {
		return admission.AnnounceResponse{}, admission.ErrRemoved(server)
	}
	if err := ck.checkClaim(ctx, req.Claim); err != nil {
		return admission.AnnounceResponse{}, err
	}
	ck.addressBook.Record(req.From)
	ck.voteGate.RecordLogEnd(server, req.Log)
	if leader, err := ck.proposer.leader(); err == nil && !req.Relayed {
		if id, _ := raftnode.SplitPeerAddr(leader); id != req.From.Server {
			req.Relayed = true
			var answer admission.AnnounceResponse
			ctx, cancel := context.WithTimeout(ctx, relayTimeout)
			defer cancel()
			if err := ck.net.client.Call(ctx, leader, pathAnnounce, req, &answer); err != nil {
				ck.log.Debug("cannot forward an announcement to the leader", "error", err)
			}
			if err := fault.FromCode(answer.Code, answer.Message); errors.Is(err, ErrJoinRefused) {
				return admission.AnnounceResponse{}, err
			}
			for _, a := range answer.Known {
				ck.addressBook.Record(a)
			}
		}
	}
	vacant := ck.HoldsLease() && req.Claim.Holder(ck.Map()) == nil
	return admission.AnnounceResponse{Known: append(ck.addressBook.Known(), ck.announcement()), Log: ck.logEnd(), Vacant: vacant}, nil
}

// wasLost reports whether a server still belongs to the cluster from which this one was
// recovered without it. The map may be nil.
func wasLost(m *Map, cluster string, id raft.ServerID) bool {
	return m != nil && m.RecoveredFrom != "" && m.RecoveredFrom == cluster && voters.WasRemoved(m, id)
}

// lostReason marks the refusal of a lost node. It has the code of any refusal, so that nodes of
// earlier releases end too.
const lostReason = "the survivors were recovered without"

func errLost(id raft.ServerID, cluster string) error {
	return fmt.Errorf("%w: "+lostReason+" %s, as cluster %s: keep this node off, or move its DataDir aside and start it with an empty one to let it join", ErrJoinRefused, raftnode.NodeIDOf(string(id)), cluster)
}
