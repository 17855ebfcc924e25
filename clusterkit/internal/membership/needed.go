package membership

import (
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// answerTimeout is how long a node has to show that it runs.
const answerTimeout = 500 * time.Millisecond

// NeededNodesAnswer reports whether the nodes run on which the next step of this one depends.
func (ms *Membership) NeededNodesAnswer() bool {
	ctx, cancel := context.WithTimeout(ms.Life.Starting(), answerTimeout)
	defer cancel()
	switch voters := ms.AddressBook.Voters(); {
	case ms.HoldsLease():
		// A partition without a primary waits for a node that has no session yet.
		return wait.CountConcurrently(ms.Map().Nodes, func(n topology.Node) bool { return !n.Alive && ms.serverAnswers(ctx, raft.ServerID(n.RaftID)) }) > 0
	case len(voters) > 0:
		return wait.CountConcurrently(voters, func(id raft.ServerID) bool { return ms.serverAnswers(ctx, id) }) > len(voters)/2
	case ms.Dir.Identity().ClusterUUID != "":
		return true // a leader has accepted this node, and sends it the log
	default:
		// One node with a cluster is enough to join it. To create one, all are needed.
		addrs := ms.Candidates(ctx)
		var exists atomic.Bool
		answers := wait.CountConcurrently(addrs, func(addr string) bool {
			health, err := httpapi.HealthEndpoint.Call(ctx, ms.Dialer.Unchecked, addr, peer.None{})
			if health.ClusterUUID != "" {
				exists.Store(true)
			}
			refusal, refused := errors.AsType[*peer.Refusal](err)
			return err == nil || refused && json.Valid(refusal.Body) // a node that rejects this one also runs
		})
		return exists.Load() || answers == len(addrs)
	}
}

// serverAnswers reports whether a process runs as this Raft server.
func (ms *Membership) serverAnswers(ctx context.Context, id raft.ServerID) bool {
	address, err := ms.AddressBook.ServerAddr(id)
	if err != nil {
		return false
	}
	server, addr := raftnode.SplitPeerAddr(string(address))
	_, err = raftnode.ProcessAt(ctx, ms.Ports.Client, server, addr)
	return err == nil
}
