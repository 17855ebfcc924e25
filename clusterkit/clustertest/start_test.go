package clustertest

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// These tests of ClusterKit.Start are here because they need fake time, and a node that
// the Cluster has not started.

var threeNodes = []string{"node-1", "node-2", "node-3"}

// next returns the next process of a node, in which only node-1 has Bootstrap.
func (c *Cluster) next(id string) *clusterkit.ClusterKit {
	if err := c.build(c.down(id), id == "node-1"); err != nil {
		c.tb.Fatal(err)
	}
	return c.Node(id)
}

// startAndLookUp is the first program of an application.
func startAndLookUp(t *testing.T, ck *clusterkit.ClusterKit) *clusterkit.Partition {
	t.Helper()
	started := ck.Start()
	partition, err := ck.GetPartition("user:123")
	if primary := ck.GetPrimary(partition); started != nil || err != nil || primary == nil {
		t.Errorf("%s: Start: %v, GetPartition: %v, GetPrimary: %v", ck.GetMyNodeID(), started, err, primary)
	}
	return partition
}

// endings are the ways in which the process of a node ends.
var endings = map[string]func(c *Cluster, id string){
	"stopped": (*Cluster).Stop,
	"killed":  (*Cluster).Kill,
	"wiped":   func(c *Cluster, id string) { c.Kill(id); c.Wipe(id) },
}

// afterEach runs the test once for each ending, on a cluster in which those nodes are down.
func afterEach(t *testing.T, config Config, down []string, test func(t *testing.T, c *Cluster)) {
	t.Helper()
	config.Cluster.PartitionCount = 4
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, config)
				c.WaitHealthy()
				for _, id := range down {
					end(c, id)
				}
				test(t, c)
			})
		})
	}
}

func TestStartMakesTheOnlyNodePrimary(t *testing.T) {
	for _, volatile := range []bool{false, true} {
		t.Run(fmt.Sprint("volatile=", volatile), func(t *testing.T) {
			config := Config{Nodes: 1, Options: func(o *clusterkit.Options) { o.VolatileStore = volatile }}
			afterEach(t, config, threeNodes[:1], func(t *testing.T, c *Cluster) {
				if ck := c.next("node-1"); !ck.IsPrimary(startAndLookUp(t, ck)) {
					t.Error("the only node is not the primary")
				}
			})
		})
	}
}

func TestStartWaitsForTheRunningCluster(t *testing.T) {
	afterEach(t, Config{}, threeNodes[:1], func(t *testing.T, c *Cluster) {
		startAndLookUp(t, c.next("node-1"))
	})
}

func TestStartWaitsForNodesThatStartAMomentLater(t *testing.T) {
	afterEach(t, Config{}, threeNodes, func(t *testing.T, c *Cluster) {
		var wg sync.WaitGroup
		for _, id := range threeNodes {
			ck := c.next(id)
			wg.Go(func() { startAndLookUp(t, ck) })
			<-time.After(900 * time.Millisecond)
		}
		wg.Wait()
	})
}

func TestStartFromOneGoroutineInAnyOrder(t *testing.T) {
	for _, order := range [][]string{threeNodes, {"node-3", "node-2", "node-1"}} {
		t.Run(order[0]+" first", func(t *testing.T) {
			afterEach(t, Config{}, threeNodes, func(t *testing.T, c *Cluster) {
				for _, id := range order[:2] {
					began := time.Now()
					if err := c.next(id).Start(); err != nil || time.Since(began) >= 10*time.Second {
						t.Errorf("%s waited %s for nodes that do not run: %v", id, time.Since(began), err)
					}
				}
				startAndLookUp(t, c.next(order[2]))
				c.WaitReady()
			})
		})
	}
}

func TestStartReturnsWhileTheOthersAreSilent(t *testing.T) {
	afterEach(t, Config{}, []string{"node-2"}, func(t *testing.T, c *Cluster) {
		ck, began := c.next("node-2"), time.Now()
		c.Isolate("node-2")
		if err := ck.Start(); err != nil || time.Since(began) > 4*time.Second {
			t.Errorf("Start returned after %s: %v", time.Since(began), err)
		}
		if _, err := ck.GetPartition("user:123"); !errors.Is(err, clusterkit.ErrNotReady) {
			t.Errorf("GetPartition without a majority: %v", err)
		}
		c.Heal()
		c.WaitReady()
	})
}

func TestStartEndsWithStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, Config{Nodes: 2})
		c.Kill("node-1")
		c.Kill("node-2")
		ck, started := c.next("node-2"), make(chan error)
		go func() { started <- ck.Start() }()
		<-time.After(time.Second)
		c.Stop("node-2")
		if err := <-started; !errors.Is(err, clusterkit.ErrStopped) {
			t.Errorf("Start returned %v", err)
		}
	})
}
