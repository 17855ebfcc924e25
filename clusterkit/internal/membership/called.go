package membership

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/links"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// A first node that has lost its disk cannot tell that from its first start. But the other nodes
// keep dialing its Raft port, and name the node that they expect there. So a node listens for such
// calls before it creates a cluster, and for as long as it is alone in the cluster that it has created.

const (
	// loopbackSilence is how long a node listens for calls. A node pings a closed port twice a second.
	loopbackSilence = 750 * time.Millisecond
	// networkSilence also covers a host that has just come up. TCP repeats a lost SYN after a second.
	networkSilence = 1500 * time.Millisecond
)

// errCalled marks the reasons for which a node that is called neither creates nor joins a cluster yet.
var errCalled = errors.New("this node creates no cluster")

// calls is what a node has heard from other clusters.
type calls struct {
	// since is when the node began to listen. It is nil if the node does not listen.
	since atomic.Pointer[time.Time]
	// cluster is the first cluster that has called, in this run or an earlier one. first is closed
	// when it is set.
	cluster atomic.Pointer[string]
	first   chan struct{}
	once    sync.Once
	// peer is the last sender of a Raft request of that cluster, which is its leader if it has one.
	peer atomic.Pointer[string]
	// otherToken is when a node with another token has last connected.
	otherToken atomic.Pointer[time.Time]
}

// ListenForCalls begins to listen, if this node may create a cluster or is alone in one that it has
// created. In the second case, it returns only when no other cluster calls. Raft must not be running.
func (ms *Membership) ListenForCalls() error {
	if ms.RandomPort {
		return nil // no cluster can have recorded this address
	}
	if !ms.Dir.Identity().Founder {
		return ms.listenAsNewNode()
	}
	servers, err := ms.RaftStore.Addresses()
	if err != nil || len(servers) > 1 {
		return err
	}
	ms.calls.since.Store(new(time.Now()))
	if err := ms.awaitCall(ms.Life.Starting()); err != nil {
		return err
	}
	return ms.Life.Err()
}

func (ms *Membership) listenAsNewNode() error {
	if !ms.Bootstrap || ms.Dir.Identity().Incarnation > 0 {
		return nil
	}
	cluster, err := datadir.CalledBy(ms.DataDir)
	if cluster != "" {
		ms.calls.once.Do(func() { ms.calls.setCluster(cluster) })
	}
	ms.calls.since.Store(new(time.Now()))
	return err
}

func (c *calls) setCluster(cluster string) {
	c.cluster.Store(&cluster)
	close(c.first)
}

// silence returns how long a running cluster may take to call.
func (ms *Membership) silence() time.Duration {
	if raftnode.IsLoopback(ms.Configured().RaftAddr) {
		return loopbackSilence
	}
	return networkSilence
}

// awaitCall waits until a cluster has called, or would have. Its only error is ErrStopped.
func (ms *Membership) awaitCall(ctx context.Context) error {
	since := ms.calls.since.Load()
	if since == nil {
		return nil
	}
	select {
	case <-ms.calls.first:
	case <-time.After(ms.silence() - time.Since(*since)):
	case <-ctx.Done():
		return fault.ErrStopped
	}
	return nil
}

// LeadIfAlone spares a node that is alone in the cluster that it has created the wait for an election
// timeout. That makes up for the time in which it has listened. Raft must be running.
func (ms *Membership) LeadIfAlone() {
	if ms.Dir.Identity().Founder && len(ms.AddressBook.Servers()) == 1 && ms.Raft().State() == raft.Follower {
		ms.Ports.Transport.Stand(ms.Life.Starting())
	}
}

// AwaitsCalls implements [raftnode.Callee]. A cluster that other nodes have joined was meant to
// exist, so no call stops it. The caller may be a forgotten node of an earlier cluster.
func (ms *Membership) AwaitsCalls() bool {
	if ms.calls.since.Load() == nil {
		return false
	}
	if ms.Dir.Identity().Founder {
		return len(ms.AddressBook.Servers()) <= 1
	}
	return ms.ClusterUUID() == ""
}

// Called implements [raftnode.Callee].
func (ms *Membership) Called(call raftnode.Call) {
	// Other control calls prove no running node: companions report after their cluster has ended.
	if call.Peer == "" && call.Path != links.Path && call.Path != joining.AnnounceCall.Path {
		return
	}
	ms.calls.once.Do(func() {
		if err := ms.Dir.RecordCall(call.Cluster); err != nil {
			ms.Log.Error("cannot record that another cluster calls for this node", "error", err)
		}
		ms.stopSecondCluster(call.Cluster)
		ms.calls.setCluster(call.Cluster)
	})
	ms.stopSecondCluster(call.Cluster) // the first call may have raced with the creation
	if call.Peer != "" && call.Cluster == *ms.calls.cluster.Load() {
		ms.calls.peer.Store(&call.Peer)
	}
}

// stopSecondCluster fails this node if it has created a cluster.
func (ms *Membership) stopSecondCluster(caller string) {
	if ms.Dir.Identity().Founder && ms.Life.Err() == nil {
		ms.Fail(datadir.SecondCluster(ms.DataDir, ms.ID, caller))
	}
}

// CalledWithOtherToken implements [raftnode.Callee].
func (ms *Membership) CalledWithOtherToken() { ms.calls.otherToken.Store(new(time.Now())) }

// checkOtherToken returns an error while nodes with another token dial this one. The token may have
// been on the lost disk. These callers prove nothing, so they only postpone the creation of a cluster.
func (ms *Membership) checkOtherToken() error {
	last := ms.calls.otherToken.Load()
	if last == nil || ms.calls.since.Load() == nil || time.Since(*last) >= ms.silence() {
		return nil
	}
	return fmt.Errorf("%w, because nodes with another token dial its RaftAddr. To rejoin their cluster, set its Token. "+
		"To create a new cluster, stop those nodes or choose another RaftAddr", errCalled)
}

// joinCaller asks the cluster that has called to accept this node. Its errors are those of [joiner.attempt],
// or match errCalled.
func (ms *Membership) joinCaller(ctx context.Context, cluster string) (joining.JoinResponse, error) {
	const newCluster = "To create a new cluster, stop the nodes of that one or choose another RaftAddr, and empty DataDir"
	resp, err := ms.askCaller(ctx, cluster)
	switch {
	case err == nil:
		return resp, nil
	case errors.Is(err, fault.ErrJoinRefused), errors.Is(err, fault.ErrNodeIDInUse):
		return resp, fmt.Errorf("cluster %s expects this node at this address: %w. %s", cluster, err, newCluster)
	default:
		ms.Log.Debug("the cluster that calls has not accepted this node", "error", err)
		return resp, fmt.Errorf("%w, because cluster %s expects it at this address. It rejoins when that cluster has a leader: "+
			`start its other nodes, or see "kvnode recover" or clusterkit.Recover and then set JoinAddr. %s`, errCalled, cluster, newCluster)
	}
}

func (ms *Membership) askCaller(ctx context.Context, cluster string) (joining.JoinResponse, error) {
	peer := ms.calls.peer.Load()
	if peer == nil {
		return joining.JoinResponse{}, fault.ErrNoLeader
	}
	ctx, cancel := context.WithTimeout(ctx, joining.JoinTimeout)
	defer cancel()
	client := raftnode.NewGuestClient(transport.DialFunc(ms.Dialer.DialAny), cluster)
	defer client.Close()
	resp, err := joining.JoinCall.Call(ctx, client, *peer, ms.joinRequest())
	if err != nil {
		return resp, err
	}
	return resp, resp.Err()
}
