package clusters_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// mapsInMemory is an application with the default options, whose data ends with each process. Its hook
// is correct, and slow.
type mapsInMemory struct {
	// copying blocks for the time of one copy.
	copying func()
	// held has the partitions of each node's latest process, as a *sync.Map.
	held sync.Map
}

func (a *mapsInMemory) of(nodeID string) *sync.Map {
	held, _ := a.held.Load(nodeID)
	return held.(*sync.Map)
}

func (a *mapsInMemory) attach(ck *clusterkit.ClusterKit) {
	own := new(sync.Map)
	a.held.Store(ck.GetMyNodeID(), own)
	ck.OnPartitionChange(func(partitionID string, from, to *clusterkit.Node) {
		switch {
		case to.ID != ck.GetMyNodeID():
		case from == nil:
			own.Store(partitionID, true)
		default:
			a.copying()
			if _, found := a.of(from.ID).Load(partitionID); found {
				own.Store(partitionID, true)
			}
		}
	})
}

func TestARollingRestartLosesNothingWithAnyHook(t *testing.T) {
	for _, tt := range []struct {
		replicas     int
		kills, waits bool
	}{{3, false, true}, {3, true, true}, {3, false, false}, {1, false, false}} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			app := mapsInMemory{copying: func() { <-time.After(4 * time.Second) }}
			config := clustertest.Config{Cluster: clusterkit.Config{PartitionCount: 4, ReplicationFactor: tt.replicas}, Prepare: app.attach, Timeout: time.Minute}
			inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
				for _, id := range []string{"node-1", "node-2", "node-1", "node-2", "node-3"} {
					if tt.kills {
						c.Kill(id)
					} else {
						c.Stop(id)
					}
					c.Eventually("the lease", c.Restart(id).HoldsLease)
					c.Eventually("the readiness", func() bool {
						resp, _ := exchange(t, c.HTTPClient(), http.MethodGet, "http://"+id+":8080/readyz")
						return !tt.waits || resp.StatusCode == http.StatusOK
					})
				}
				c.WaitHealthy()
				for _, p := range c.Map().Partitions {
					if _, found := app.of(p.Primary).Load(p.ID); !found {
						t.Errorf("%s is lost", p.ID)
					}
				}
			})
		})
	}
}

func TestStopWaitsWhileItsLastReplicasAreCopied(t *testing.T) {
	app := mapsInMemory{copying: func() {}}
	config := clustertest.Config{Nodes: 2, Cluster: clusterkit.Config{PartitionCount: 8, ReplicationFactor: 1}, Prepare: app.attach}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		turn := make(chan struct{}, 1)
		app.copying = func() { // four partitions take three minutes
			turn <- struct{}{}
			<-time.After(45 * time.Second)
			<-turn
		}
		if err := c.Node("node-1").Stop(); err != nil {
			t.Error(err)
		}
		for _, p := range c.Node("node-2").Map().Partitions {
			if _, found := app.of("node-2").Load(p.ID); !found {
				t.Errorf("%s is lost", p.ID)
			}
		}
	})
}

func TestAStopReportsALastReplicaThatWasNotCopied(t *testing.T) {
	for name, tt := range map[string]struct {
		stop  func(*clusterkit.ClusterKit) error
		limit time.Duration
	}{
		"Stop": {(*clusterkit.ClusterKit).Stop, 70 * time.Second},
		"Shutdown": {func(ck *clusterkit.ClusterKit) error {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			return ck.Shutdown(ctx)
		}, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			app := mapsInMemory{copying: func() {}}
			config := clustertest.Config{Nodes: 2, Cluster: clusterkit.Config{PartitionCount: 4, ReplicationFactor: 1}, Prepare: app.attach}
			inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
				stuck := make(chan struct{})
				defer close(stuck)
				app.copying = func() { <-stuck }
				began := time.Now()
				err := tt.stop(c.Node("node-2"))
				if took := time.Since(began); !errors.Is(err, clusterkit.ErrLastReplica) || took > tt.limit {
					t.Errorf("the stop has returned %v after %s", err, took)
				}
			})
		})
	}
}

func TestOnlyAConfirmedCopyReleasesAPartition(t *testing.T) {
	plain := func(ck *clusterkit.ClusterKit) {
		ck.OnPartitionChange(func(string, *clusterkit.Node, *clusterkit.Node) {})
	}
	checked := func(ck *clusterkit.ClusterKit) {
		ck.HandlePartitionChange(func(ctx context.Context, change clusterkit.PartitionChange) error {
			if change.CopyTo.ID != ck.GetMyNodeID() || change.CopyFrom == nil || !ck.Options().ExplicitAcknowledge {
				return nil
			}
			return ck.Acknowledge(ctx, change)
		})
	}
	for name, tt := range map[string]struct {
		hooks              []func(*clusterkit.ClusterKit)
		explicit, releases bool
	}{
		"a hook without a result": {hooks: []func(*clusterkit.ClusterKit){plain}},
		"a hook with a result":    {hooks: []func(*clusterkit.ClusterKit){checked}, releases: true},
		"both":                    {hooks: []func(*clusterkit.ClusterKit){checked, plain}},
		"an acknowledgement":      {hooks: []func(*clusterkit.ClusterKit){plain, checked}, explicit: true, releases: true},
	} {
		t.Run(name, func(t *testing.T) {
			var released atomic.Int32
			config := clustertest.Config{
				Nodes: 2, Cluster: clusterkit.Config{PartitionCount: 4, ReplicationFactor: 1},
				Options: func(o *clusterkit.Options) { o.ExplicitAcknowledge = tt.explicit },
				Prepare: func(ck *clusterkit.ClusterKit) {
					ck.HandlePartitionRelease(func(context.Context, string) error {
						released.Add(1)
						return nil
					})
					for _, add := range tt.hooks {
						add(ck)
					}
				},
			}
			inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
				<-time.After(10 * time.Second)
				warns := slices.ContainsFunc(c.Node("node-1").Warnings(), func(text string) bool { return strings.Contains(text, "use HandlePartitionChange") })
				if (released.Load() > 0) != tt.releases || warns == tt.releases {
					t.Errorf("%d releases, and the warnings %q", released.Load(), c.Node("node-1").Warnings())
				}
			})
		})
	}
}
