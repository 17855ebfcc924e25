package clusters_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// replicating is a cluster with one partition, of which each of three nodes has a copy.
type replicating struct {
	*clustertest.Cluster
	t *testing.T
}

func newReplicating(t *testing.T) replicating {
	c := clustertest.New(t, clustertest.Config{Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: 3}})
	c.WaitHealthy()
	return replicating{c, t}
}

func (c replicating) primary() (*clusterkit.ClusterKit, *clusterkit.Partition) {
	ck := c.Node(c.WaitPrimary("key"))
	partition, err := ck.GetPartition("key")
	if err != nil {
		c.t.Fatal(err)
	}
	return ck, partition
}

// write returns the nodes in the order of their calls. store is the work of each call.
func (c replicating) write(ck *clusterkit.ClusterKit, partition *clusterkit.Partition, store func(nodeID string) error) (nodes []string, version clusterkit.Version, err error) {
	var mu sync.Mutex
	err = ck.Replicate(c.t.Context(), partition, func(_ context.Context, node *clusterkit.Node, v clusterkit.Version) error {
		mu.Lock()
		nodes = append(nodes, node.ID)
		version = v
		mu.Unlock()
		return store(node.ID)
	})
	return nodes, version, err
}

func storeAtOnce(string) error { return nil }

func TestReplicateWritesOnThePrimaryLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReplicating(t)
		ck, partition := c.primary()
		outdated := *partition
		outdated.Members = nil
		outdated.InSync = nil
		for _, p := range []*clusterkit.Partition{partition, &outdated} {
			nodes, _, err := c.write(ck, p, storeAtOnce)
			if err != nil || len(nodes) != 3 || nodes[2] != ck.GetMyNodeID() || nodes[0] == nodes[1] {
				t.Errorf("%s has written on %v: %v", ck.GetMyNodeID(), nodes, err)
			}
		}

		replica := c.Node(ck.GetReplicas(partition)[0].ID)
		for _, p := range []*clusterkit.Partition{partition, nil} {
			if nodes, _, err := c.write(replica, p, storeAtOnce); !errors.Is(err, clusterkit.ErrNotPrimary) || len(nodes) > 0 {
				t.Errorf("a replica has written on %v: %v", nodes, err)
			}
		}
	})
}

func TestReplicateReportsNoDoubtfulWriteAsDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReplicating(t)
		ck, partition := c.primary()
		primary := ck.GetMyNodeID()
		replica := ck.GetReplicas(partition)[1].ID
		full := errors.New("the disk is full")
		for _, failing := range []string{replica, primary} {
			nodes, _, err := c.write(ck, partition, func(id string) error {
				if id == failing {
					return full
				}
				return nil
			})
			if !errors.Is(err, clusterkit.ErrUnknown) || !errors.Is(err, full) || slices.Contains(nodes, primary) != (failing == primary) {
				t.Errorf("%s fails, and %s has written on %v: %v", failing, primary, nodes, err)
			}
		}

		_, _, err := c.write(ck, partition, func(string) error {
			<-time.After(600 * time.Millisecond)
			return nil
		})
		if !errors.Is(err, clusterkit.ErrUnknown) {
			t.Errorf("a write of 1.2 s: %v", err)
		}

		_, _, err = c.write(ck, partition, func(id string) error {
			if id == primary {
				c.Clock(primary).Advance(time.Minute) // its lease ends
			}
			return nil
		})
		if !errors.Is(err, clusterkit.ErrUnknown) {
			t.Errorf("a write that outlasts the lease: %v", err)
		}
	})
}

func TestVersionsRiseThroughFailoversAndRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReplicating(t)
		var last clusterkit.Version
		writeTwice := func(when string) {
			for range 2 {
				ck, partition := c.primary()
				_, version, err := c.write(ck, partition, storeAtOnce)
				if err != nil || !version.After(last) || last.After(version) {
					t.Fatalf("%s, %v follows %v: %v", when, version, last, err)
				}
				last = version
			}
		}
		writeTwice("at first")
		first := c.WaitPrimary("key")
		c.Kill(first)
		writeTwice("after a failover")
		c.Restart(first)
		c.WaitHealthy()
		writeTwice("after its return")
		for _, id := range c.IDs() {
			c.Kill(id)
		}
		for _, id := range c.IDs() {
			c.Restart(id)
		}
		c.WaitHealthy()
		writeTwice("after a restart of all nodes")
	})
}
