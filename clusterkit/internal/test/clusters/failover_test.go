package clusters_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
)

// singlePrimaries checks the nodes until the returned function is called. It fails the test if
// two of them are the primary of one partition at the same moment.
func singlePrimaries(t *testing.T, nodes []*clusterkit.ClusterKit) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var checker sync.WaitGroup
	checker.Go(func() {
		for ctx.Err() == nil {
			for _, a := range nodes {
				for i := range a.Map().Partitions {
					checkSinglePrimary(t, a, nodes, i)
				}
			}
			<-time.After(time.Millisecond)
		}
	})
	return func() {
		cancel()
		checker.Wait()
	}
}

// checkSinglePrimary fails the test if a is the primary both before and after another node
// is the primary. Each node uses its own map, because two primaries have different epochs.
func checkSinglePrimary(t *testing.T, a *clusterkit.ClusterKit, nodes []*clusterkit.ClusterKit, i int) {
	epoch := primaryEpoch(a, i)
	if epoch == 0 {
		return
	}
	for _, b := range nodes {
		if b != a && primaryEpoch(b, i) != 0 && primaryEpoch(a, i) == epoch {
			t.Errorf("%s and %s are both the primary of partition-%d", a.GetMyNodeID(), b.GetMyNodeID(), i)
		}
	}
}

// primaryEpoch returns the epoch in which the node is the primary now, or 0.
func primaryEpoch(ck *clusterkit.ClusterKit, partition int) uint64 {
	if m := ck.Map(); m != nil && ck.IsPrimary(&m.Partitions[partition]) {
		return m.Partitions[partition].Epoch
	}
	return 0
}

func TestFailover(t *testing.T) {
	for _, tt := range []struct {
		name   string
		leader bool
	}{{"of a node", false}, {"of the Raft leader", true}} {
		t.Run(tt.name, func(t *testing.T) {
			inManagedCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
				victim := c.Leader()
				if !tt.leader {
					victim = otherThan(c, victim)
				}
				epochs := make([]uint64, len(c.Map().Partitions))
				for i, p := range c.Map().Partitions {
					epochs[i] = p.Epoch
				}
				stop := singlePrimaries(t, c.Nodes())
				c.Kill(victim)
				waitServedWithout(c, victim)
				stop()
				for i, p := range c.Map().Partitions {
					if len(p.InSync) != 3 || p.Epoch < epochs[i] {
						t.Errorf("after the failover: %+v", p)
					}
				}
				c.Restart(victim)
				c.WaitReady(victim)
				c.Eventually("return of the node", func() bool {
					for _, ck := range c.Nodes() {
						if n := ck.Map().Node(victim); !n.Alive || n.Incarnation < 2 {
							return false
						}
					}
					return true
				})
			})
		})
	}
}

func TestEverythingReturnsAfterAPowerCut(t *testing.T) {
	inManagedCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
		before := c.Node("node-1").Map()
		kill(c, three...)
		restart(c, "node-2", "node-3", "node-1")
		c.WaitReady()
		c.Eventually("new epoch of every partition", func() bool {
			for _, ck := range c.Nodes() {
				m := ck.Map()
				for i, p := range m.Partitions {
					if p.Epoch <= before.Partitions[i].Epoch || !m.Node(p.Primary).Alive {
						return false
					}
				}
			}
			return true
		})
		if got := c.Node("node-1").Map().ClusterUUID; got != before.ClusterUUID {
			t.Errorf("cluster %s became %s", before.ClusterUUID, got)
		}
	})
}

// TestAPowerCutWithoutReplicationNeedsNotAllNodes cuts the power of all nodes.
// One of them never returns.
func TestAPowerCutWithoutReplicationNeedsNotAllNodes(t *testing.T) {
	inCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
		kill(c, three...)
		restart(c, "node-1", "node-2")
		c.WaitReady("node-1", "node-2")
		waitServedWithout(c, "node-3")
		c.Eventually("copies on both nodes", func() bool {
			for _, p := range c.Map().Partitions {
				if len(p.InSync) != 2 {
					return false
				}
			}
			return true
		})
	})
}

func TestGracefulStopElectsAtOnce(t *testing.T) {
	inCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
		c.Stop("node-1")
		for _, ck := range c.Nodes() {
			c.Eventually("goodbye of node-1", func() bool { return !ck.Map().Node("node-1").Alive })
			for _, p := range ck.Map().Partitions {
				if strings.Contains(p.Reason, "lost") {
					t.Errorf("%s waited for a lease: %s", p.ID, p.Reason)
				}
			}
		}
		waitServedWithout(c, "node-1")
	})
}

func TestWipedNodeReturnsAsANewServer(t *testing.T) {
	inCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
		old := c.Node("node-2").Self().RaftID
		c.Kill("node-2")
		c.Wipe("node-2")
		c.Restart("node-2")
		c.WaitReady("node-2")
		waitSettled(c, 3)
		c.Eventually("configuration without the lost disk", func() bool {
			voters := 0
			for _, s := range raftOf(c.Node(c.Leader())).GetConfiguration().Configuration().Servers {
				if string(s.ID) == old {
					return false
				}
				if s.Suffrage == raft.Voter {
					voters++
				}
			}
			return voters == 3
		})
	})
}

// TestFounderThatLostItsDiskJoinsItsCluster restarts the founder with an empty
// disk while the others have no leader.
func TestFounderThatLostItsDiskJoinsItsCluster(t *testing.T) {
	config := fewPartitions()
	config.Options = func(o *clusterkit.Options) { o.Bootstrap = o.NodeID == "node-1" }
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		bootstrapped := c.Node("node-1").Map().ClusterUUID
		kill(c, three...)
		c.Wipe("node-1")
		restart(c, "node-2", "node-1")
		if got := inside(c.Node("node-1")).Dir.Identity().ClusterUUID; got != "" {
			t.Fatalf("it is in cluster %s, while %s has no leader", got, bootstrapped)
		}
		c.Restart("node-3")
		c.WaitReady()
		if got := c.Node("node-1").Map().ClusterUUID; got != bootstrapped {
			t.Errorf("it is in cluster %s, want %s", got, bootstrapped)
		}
	})
}

func TestProposalsReachTheLeaderFromAnyNode(t *testing.T) {
	inManagedCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
		p := c.Node("node-1").Map().Partitions[0]
		ck := c.Node(p.Primary)
		ctx := t.Context()
		others := statetest.Without(p.InSync, statetest.Member(t, &p, p.Primary))
		shrunk := control.InSyncChange{Partition: 0, Epoch: p.Epoch, Version: p.Version, InSync: statetest.Without(p.InSync, others[0])}
		if err := control.Of(ck).ProposeInSync(ctx, shrunk); err != nil {
			t.Fatalf("shrink: %v", err)
		}
		if err := control.Of(ck).ProposeInSync(ctx, shrunk); !errors.Is(err, clusterkit.ErrStale) {
			t.Fatalf("the same again: %v", err)
		}
		c.Eventually("shrunk set", func() bool { return len(ck.Map().Partitions[0].InSync) == 2 })
		now := ck.Map().Partitions[0]
		grown := control.InSyncChange{Partition: 0, Epoch: now.Epoch, Version: now.Version, InSync: p.InSync}
		if err := control.Of(c.Node(others[0].Node)).ProposeInSync(ctx, grown); !errors.Is(err, clusterkit.ErrStale) {
			t.Fatalf("addition by another than the primary: %v", err)
		}
		if err := control.Of(ck).ProposeInSync(ctx, grown); err != nil {
			t.Fatalf("grow: %v", err)
		}
		req := clusterkit.TransferRequest{Partition: 0, Epoch: p.Epoch, From: p.Primary, To: others[0].Node}
		for _, id := range three {
			if err := c.Node(id).Transfer(ctx, req); err != nil && !errors.Is(err, clusterkit.ErrStale) {
				t.Fatalf("transfer proposed by %s: %v", id, err)
			}
		}
		c.Eventually("transfer", func() bool {
			p := c.Node(others[0].Node).Map().Partitions[0]
			return p.Epoch == req.Epoch+1 && c.Node(others[0].Node).IsPrimary(&p)
		})
		if err := ck.Transfer(ctx, clusterkit.TransferRequest{Partition: 99}); !errors.Is(err, clusterkit.ErrStale) {
			t.Errorf("transfer of no partition: %v", err)
		}
	})
}

func TestIsolatedNodeLosesItsLease(t *testing.T) {
	inManagedCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
		last := c.Leader()
		for _, id := range three {
			if id != last {
				c.Kill(id)
			}
		}
		ck := c.Node(last)
		c.Eventually("end of the lease", func() bool { return !ck.HoldsLease() })
		for i := range ck.Map().Partitions {
			if p := &ck.Map().Partitions[i]; ck.IsPrimary(p) {
				t.Fatalf("primary of %s without a lease", p.ID)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		p := ck.Map().Partitions[0]
		if err := ck.Transfer(ctx, clusterkit.TransferRequest{Partition: 0, Epoch: p.Epoch, From: p.Primary}); err == nil {
			t.Error("a transfer was committed without a quorum")
		}
	})
}

// TestAFailedNodeStepsAside makes the state machine of a node fail. The node
// must give up its lease, so that other nodes take over.
func TestAFailedNodeStepsAside(t *testing.T) {
	for _, tt := range []struct {
		name   string
		leader bool
	}{{"a follower", false}, {"the Raft leader", true}} {
		t.Run(tt.name, func(t *testing.T) {
			inManagedCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
				failed := c.Leader()
				if !tt.leader {
					failed = otherThan(c, failed)
				}
				ck := c.Node(failed)
				inside(ck).Fail(errors.New("an entry that cannot be understood"))
				if ck.HoldsLease() || ck.Err() == nil {
					t.Error("a failed node holds its lease")
				}
				waitServedWithout(c, failed)
				if leader := c.Leader(); leader == failed {
					t.Errorf("%s leads although it failed", leader)
				}
				c.Eventually("end of Raft on the failed node", func() bool {
					return raftEnded(raftOf(ck)) && !inside(ck).ManagesSessions()
				})
				c.Eventually("refusal of Raft's connections to the failed node", func() bool {
					conn, err := inside(c.Node(c.Leader())).Streams().Dial(t.Context(), inside(ck).Streams().PeerAddr(), raftnode.StreamRaft)
					if err == nil {
						_ = conn.Close()
					}
					return err != nil && strings.Contains(err.Error(), "has stopped")
				})
			})
		})
	}
}

func TestALostVoterIsReplaced(t *testing.T) {
	config := fewPartitions()
	config.Prepare = func(ck *clusterkit.ClusterKit) { inside(ck).SetVoterLoss(200 * time.Millisecond) }
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		victim := otherThan(c, c.Leader())
		c.Eventually("the lease of node-4", c.Add("node-4").HoldsLease)
		c.Kill(victim)
		c.Eventually("node-4 in the place of "+victim, func() bool {
			voters := votersSeenBy(t, c, c.Leader())
			return len(voters) == 3 && slices.Contains(voters, "node-4") && !slices.Contains(voters, victim)
		})
		c.Eventually("the lease of "+victim, c.Restart(victim).HoldsLease)
	})
}
