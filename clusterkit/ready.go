package clusterkit

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
)

const (
	// bootstrapTimeout limits the wait for the first assignment of a new cluster.
	bootstrapTimeout = 30 * time.Second
	// startTimeout limits the wait of Start for a cluster whose nodes answer. It covers the
	// vote gate, an election, and the expiry of the sessions from before a restart.
	startTimeout = 10 * time.Second
	// startGrace is how long Start waits for nodes that do not answer. They may be starting
	// too, or the caller may start them only when Start has returned.
	startGrace = 2 * time.Second
	// answerTimeout is how long a node has to show that it runs.
	answerTimeout = 500 * time.Millisecond
)

// Ready waits until this node has joined the cluster and holds its lease. It returns
// the error of the context, or that of [ClusterKit.Err] if the node can never be ready.
//
// With a [DB], a node that has restarted also waits until its replicas have caught up, as GET /readyz
// does. That needs the HTTP port, so it does not apply with [Options.ExternalHTTP].
func (ck *ClusterKit) Ready(ctx context.Context) error {
	if ck.db.Load() != nil && !ck.opts.ExternalHTTP {
		return ck.await(ctx, func() bool { return ck.HoldsLease() && ck.missingReplicas(ck.Map()) == 0 })
	}
	return ck.await(ctx, ck.HoldsLease)
}

// await waits for a condition on the map and the lease. Its errors are those of Ready.
func (ck *ClusterKit) await(ctx context.Context, condition func() bool) error {
	for {
		changed := ck.ready.Wait()
		if condition() {
			return nil
		}
		select {
		case <-ck.done:
			return ck.Err()
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}

// awaitLookups waits until this node holds its lease and every partition has a primary. It
// returns false if the time is up or the node ends first.
func (ck *ClusterKit) awaitLookups(timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ck.starting, timeout)
	defer cancel()
	return ck.await(ctx, func() bool {
		m := ck.Map()
		return ck.mayAct(m) && !slices.ContainsFunc(m.Partitions, func(p Partition) bool { return p.Primary == "" || p.Primary == ck.opts.NodeID && ck.fence.Blocks(&p) })
	}) == nil
}

// awaitRole waits for the cluster that this node has just created. That needs no other
// node, so a timeout is an error.
func (ck *ClusterKit) awaitRole() error {
	switch {
	case ck.awaitLookups(bootstrapTimeout):
		return nil
	case ck.stopping.Load():
		return ErrStopped
	case ck.Err() != nil:
		return ck.Err()
	default:
		return fmt.Errorf("bootstrap: the partitions were not assigned within %s", bootstrapTimeout)
	}
}

// awaitCluster waits until lookups work, for as long as that can be expected. Its only
// error is ErrStopped.
func (ck *ClusterKit) awaitCluster() error {
	deadline := time.Now().Add(startTimeout)
	for !ck.awaitLookups(min(startGrace, time.Until(deadline))) {
		switch {
		case ck.stopping.Load():
			return ErrStopped
		case ck.Err() != nil:
			return nil //nolint:nilerr // Done reports a refusal, however early it comes
		case !time.Now().Before(deadline) || !ck.neededNodesAnswer():
			ck.log.Warn("the cluster is not ready, continuing in the background: check that the other nodes run", "holds_lease", ck.HoldsLease())
			return nil
		}
	}
	return nil
}

// neededNodesAnswer reports whether the nodes run on which the next step of this one depends.
func (ck *ClusterKit) neededNodesAnswer() bool {
	ctx, cancel := context.WithTimeout(ck.starting, answerTimeout)
	defer cancel()
	switch voters := ck.addressBook.Voters(); {
	case ck.HoldsLease():
		// A partition without a primary waits for a node that has no session yet.
		return countConcurrently(ck.Map().Nodes, func(n Node) bool { return !n.Alive && ck.serverAnswers(ctx, raft.ServerID(n.RaftID)) }) > 0
	case len(voters) > 0:
		return countConcurrently(voters, func(id raft.ServerID) bool { return ck.serverAnswers(ctx, id) }) > len(voters)/2
	case ck.dir.Identity().ClusterUUID != "":
		return true // a leader has accepted this node, and sends it the log
	default:
		// One node with a cluster is enough to join it. To create one, all are needed.
		addrs := ck.candidates(ctx)
		var exists atomic.Bool
		answers := countConcurrently(addrs, func(addr string) bool {
			var health struct {
				ClusterUUID string `json:"cluster_uuid"`
			}
			err := getJSON(ctx, anyNode{ck}.DialContext, addr, "/health/detailed", &health)
			if health.ClusterUUID != "" {
				exists.Store(true)
			}
			return err == nil
		})
		return exists.Load() || answers == len(addrs)
	}
}

// serverAnswers reports whether a process runs as this Raft server.
func (ck *ClusterKit) serverAnswers(ctx context.Context, id raft.ServerID) bool {
	peer, err := ck.addressBook.ServerAddr(id)
	if err != nil {
		return false
	}
	server, addr := raftnode.SplitPeerAddr(string(peer))
	_, err = processAt(ctx, ck.net.client, server, addr)
	return err == nil
}

// countConcurrently returns the number of items that pass the test.
func countConcurrently[T any](items []T, test func(T) bool) int {
	var wg sync.WaitGroup
	var passed atomic.Int64
	for _, item := range items {
		wg.Go(func() {
			if test(item) {
				passed.Add(1)
			}
		})
	}
	wg.Wait()
	return int(passed.Load())
}
