package clusters_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func withOneCopy(nodes int) clustertest.Config {
	return clustertest.Config{Nodes: nodes, Cluster: clusterkit.Config{PartitionCount: 4, ReplicationFactor: 1}}
}

func otherOfTwo(id string) string {
	if id == "node-1" {
		return "node-2"
	}
	return "node-1"
}

func postNoContent(t *testing.T, c *clustertest.Cluster, node, path string) {
	t.Helper()
	resp, err := c.HTTPClient().Post("http://"+node+":8080"+path, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusNoContent {
		t.Fatalf("POST %s: %s", path, resp.Status)
	}
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expectLeader waits until all leases of earlier leaders have ended, and then changes the cluster.
func expectLeader(t *testing.T, c *clustertest.Cluster, node string) {
	t.Helper()
	<-time.After(5 * time.Second)
	succeeds(t, c.Node(node).SetMetadata(t.Context(), "after", "the removal"))
	c.WaitHealthy()
}

// One of two voters needs the other's vote until Raft has removed that.
func TestNodeCanBeSwitchedOffWhenItsRemovalReturns(t *testing.T) {
	need.Time(t)
	ways := map[string]func(t *testing.T, c *clustertest.Cluster, goes, stays string){
		"Leave": func(t *testing.T, c *clustertest.Cluster, goes, _ string) {
			succeeds(t, c.Node(goes).Leave(t.Context()))
		},
		"POST leave": func(t *testing.T, c *clustertest.Cluster, goes, _ string) {
			postNoContent(t, c, goes, "/cluster/leave")
		},
		"Decommission on itself": func(t *testing.T, c *clustertest.Cluster, goes, _ string) {
			succeeds(t, c.Node(goes).Decommission(t.Context(), goes))
		},
		"POST decommission on the other": func(t *testing.T, c *clustertest.Cluster, goes, stays string) {
			postNoContent(t, c, stays, "/nodes/"+goes+"/decommission")
		},
		"Drain and Remove": func(t *testing.T, c *clustertest.Cluster, goes, stays string) {
			succeeds(t, c.Node(stays).Drain(t.Context(), goes))
			c.Eventually("the removal", func() bool { return c.Node(stays).Remove(t.Context(), goes) == nil })
		},
	}
	for name, remove := range ways {
		for _, role := range []string{"leader", "follower"} {
			t.Run(name+" of the "+role, func(t *testing.T) {
				inCluster(t, withOneCopy(2), func(t *testing.T, c *clustertest.Cluster) {
					goes := c.Leader()
					if role == "follower" {
						goes = otherOfTwo(goes)
					}
					remove(t, c, goes, otherOfTwo(goes))
					c.Kill(goes)
					expectLeader(t, c, otherOfTwo(goes))
				})
			})
		}
	}
}

func TestClusterShrinksToOneNodeThatWasNeverTheLeader(t *testing.T) {
	need.Time(t)
	inCluster(t, withOneCopy(5), func(t *testing.T, c *clustertest.Cluster) {
		for len(c.Nodes()) > 1 {
			goes := c.Leader()
			succeeds(t, c.Nodes()[0].Decommission(t.Context(), goes))
			c.Kill(goes)
		}
		expectLeader(t, c, c.Nodes()[0].GetMyNodeID())
	})
}

// A new node gets its vote after a probation, and the map does not change at that moment.
func TestOnlyVoterLeavesWhenTheNextNodeVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, withOneCopy(1))
		succeeds(t, c.Add("node-2").Ready(t.Context()))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		succeeds(t, c.Node("node-1").Leave(ctx))
		c.Kill("node-1")
		expectLeader(t, c, "node-2")
	})
}

// In about one run of five, the draining leader hands its vote over before the cut, and Leave rightly succeeds.
func TestRemovalThatRaftHasNotCommittedIsNoSuccess(t *testing.T) {
	for range 20 {
		if refused := leaveDuringCut(t); refused {
			return
		}
	}
	t.Error("Leave has never returned ErrDraining")
}

// leaveDuringCut lets the leader of two nodes leave, and reports whether its first attempt has failed. The
// cut comes when the map no longer has the leader. After a false success, the other node could not lead.
func leaveDuringCut(t *testing.T) (refused bool) {
	t.Helper()
	var cluster *clustertest.Cluster
	ready := make(chan struct{})
	config := withOneCopy(2)
	config.Prepare = func(ck *clusterkit.ClusterKit) {
		cut := false
		inside(ck).ObserveMaps(func(m *clusterkit.Map) {
			if !cut && len(m.Removed) > 0 && m.Removed[0].ID == ck.GetMyNodeID() {
				cut = true
				<-ready
				cluster.Cut("node-1", "node-2")
			}
		})
	}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		cluster = c
		close(ready)
		goes := c.Leader()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		err := c.Node(goes).Leave(ctx)
		refused = errors.Is(err, clusterkit.ErrDraining)
		if refused {
			c.Heal()
			err = c.Node(goes).Leave(t.Context())
		}
		succeeds(t, err)
		c.Kill(goes)
		expectLeader(t, c, otherOfTwo(goes))
	})
	return refused
}
