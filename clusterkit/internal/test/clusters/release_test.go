package clusters_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// shelves is an application that only records which node has data of which partition.
type shelves struct {
	*clustertest.Cluster
	t *testing.T
	// deleting, if not nil, runs in the release hook before the data are deleted.
	deleting func(ck *clusterkit.ClusterKit)

	mu   sync.Mutex
	data map[[2]string]bool
}

func newShelves(t *testing.T, config clustertest.Config, deleting func(*clusterkit.ClusterKit)) *shelves {
	s := &shelves{t: t, data: map[[2]string]bool{}, deleting: deleting}
	config.Prepare = s.prepare
	s.Cluster = clustertest.New(t, config)
	s.WaitHealthy()
	return s
}

func (s *shelves) prepare(ck *clusterkit.ClusterKit) {
	ck.HandlePartitionChange(func(_ context.Context, change clusterkit.PartitionChange) error {
		if change.CopyTo.ID == ck.GetMyNodeID() {
			s.set(ck.GetMyNodeID(), change.PartitionID, true)
		}
		return nil
	})
	ck.HandlePartitionRelease(func(_ context.Context, partitionID string) error {
		if s.deleting != nil && s.has(ck.GetMyNodeID(), partitionID) {
			s.deleting(ck)
		}
		s.set(ck.GetMyNodeID(), partitionID, false)
		return nil
	})
}

func (s *shelves) set(node, partitionID string, has bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data[[2]string{node, partitionID}] = has
}

func (s *shelves) has(node, partitionID string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.data[[2]string{node, partitionID}]
}

// awaitTidy waits until each running node has the data of its partitions, and no others.
func (s *shelves) awaitTidy(after string) {
	s.t.Helper()
	s.WaitReady()
	s.WaitHealthy()
	s.Eventually("each node to keep only its partitions after "+after, func() bool {
		return !slices.ContainsFunc(s.Map().Partitions, func(p clusterkit.Partition) bool {
			return slices.ContainsFunc(s.Nodes(), func(ck *clusterkit.ClusterKit) bool {
				_, member := p.MemberOf(ck.GetMyNodeID())
				return s.has(ck.GetMyNodeID(), p.ID) != member
			})
		})
	})
}

func (s *shelves) expectEmpty(node string) {
	s.t.Helper()
	for _, p := range s.Map().Partitions {
		if s.has(node, p.ID) {
			s.t.Errorf("%s still has %s", node, p.ID)
		}
	}
}

func (s *shelves) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func TestNodesKeepOnlyTheirPartitions(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
		s := newShelves(t, clustertest.Config{Cluster: clusterkit.Config{PartitionCount: 4}}, nil)
		s.Add("node-4")
		s.awaitTidy("a join")
		s.must(s.Node("node-1").SetReplicationFactor(t.Context(), 2))
		s.awaitTidy("a lower replication factor")
		s.Kill("node-4")
		s.WaitFor("the replacement of node-4", func(m *clusterkit.Map) bool {
			return !slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool { return slices.Contains(clustertest.Nodes(p.Members), "node-4") })
		})
		s.must(s.Node("node-1").Drain(t.Context(), "node-4"))
		s.Restart("node-4")
		s.awaitTidy("the return of a replaced node")
		s.expectEmpty("node-4")
	})
}

func TestNodeThatLeavesReleasesItsPartitionsBeforeItStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelves(t, clustertest.Config{Cluster: clusterkit.Config{PartitionCount: 3, ReplicationFactor: 1}}, nil)
		s.must(s.Node("node-1").Decommission(t.Context(), "node-3"))
		<-s.Node("node-3").Done()
		s.Stop("node-3")
		s.expectEmpty("node-3")
		s.must(s.Node("node-2").Leave(t.Context()))
		s.expectEmpty("node-2")
	})
}

// stuckRelease moves the only partition away from a node, whose release hook then hangs until
// finish is called.
func stuckRelease(t *testing.T, config clustertest.Config) (s *shelves, node string, finish func()) {
	var armed sync.Map
	entered, proceed := make(chan struct{}), make(chan struct{})
	finish = sync.OnceFunc(func() { close(proceed) })
	s = newShelves(t, config, func(ck *clusterkit.ClusterKit) {
		if _, ok := armed.LoadAndDelete(ck.GetMyNodeID()); ok {
			close(entered)
			<-proceed
		}
	})
	t.Cleanup(finish)
	s.awaitTidy("the start")
	node = s.Map().Partitions[0].Primary
	armed.Store(node, true)
	s.must(s.Node(node).Drain(t.Context(), node))
	<-entered
	return s, node, finish
}

// expectNoPrimary fails if any node may acknowledge a write within the next seconds.
func (s *shelves) expectNoPrimary() {
	s.t.Helper()
	for end := time.Now().Add(3 * time.Second); time.Now().Before(end); <-time.After(10 * time.Millisecond) {
		for _, ck := range s.Nodes() {
			if p, err := ck.GetPartition("key"); err == nil && ck.IsPrimary(p) {
				s.t.Fatalf("%s accepts writes while a node with an in-sync copy deletes them", ck.GetMyNodeID())
			}
		}
	}
}

func TestForcedPrimaryWaitsForItsReleaseHook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, node, finish := stuckRelease(t, clustertest.Config{Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: 1}})
		holder := s.Map().Partitions[0].Primary
		s.Kill(holder)
		s.Eventually("the operator to accept the loss", func() bool {
			return s.Node(node).AcceptDataLoss(t.Context(), 0, s.Map().Partitions[0].Epoch, node) == nil
		})
		s.expectNoPrimary() // the node is drained, so it would also like to hand over
		finish()
		s.WaitPrimary("key")
	})
}

func TestPartitionThatStartsEmptyWaitsForTheReleaseHookOfAReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, node, finish := stuckRelease(t, clustertest.Config{
			Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: 2},
			Options: func(o *clusterkit.Options) { o.VolatileStore, o.ReReplicationDelay = true, time.Hour },
		})
		holders := clustertest.Nodes(s.Map().Partitions[0].InSync)
		s.must(s.Node(node).Undrain(t.Context(), node))
		s.must(s.Node(node).SetReplicationFactor(t.Context(), 3))
		s.WaitFor("the return of the partition", func(m *clusterkit.Map) bool { return len(m.Partitions[0].Members) == 3 })
		for _, id := range holders {
			s.Kill(id)
		}
		for _, id := range holders {
			s.Restart(id)
		}
		s.WaitFor("an empty start", func(m *clusterkit.Map) bool { return m.Partitions[0].Began > 1 })
		if p := s.Map().Partitions[0]; p.Primary == node || !slices.Contains(clustertest.Nodes(p.InSync), node) {
			t.Fatalf("%s should be a replica in sync: %+v", node, p)
		}
		s.expectNoPrimary()
		finish()
		s.WaitPrimary("key")
	})
}

func TestOnlyNodeIsThePrimaryAfterAnEmptyRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelves(t, clustertest.Config{Nodes: 1, Options: func(o *clusterkit.Options) { o.VolatileStore = true }}, nil)
		s.Stop("node-1")
		ck := s.Restart("node-1")
		s.must(ck.Ready(t.Context()))
		if p, err := ck.GetPartition("key"); !ck.IsPrimary(p) {
			t.Errorf("it is not the primary: %v", err)
		}
	})
}
