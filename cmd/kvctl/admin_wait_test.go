package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// onBothKinds runs a test on three nodes of the store, and on three of the library alone.
func onBothKinds(t *testing.T, name string, test func(*testing.T, *clustertest.Cluster, operator)) {
	config := clusterkit.Config{PartitionCount: 6, ReplicationFactor: 2, MinInSync: 1}
	runInBubble(t, name+" of the store", func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Cluster: config})
		test(t, c.Cluster, operatorOf(t, c))
	})
	runInBubble(t, name+" of the library", func(t *testing.T) {
		c := clustertest.New(t, clustertest.Config{Cluster: config})
		test(t, c, libraryOperator(t, c, ""))
	})
}

func TestWaitDoesNotTrustAnOutdatedMap(t *testing.T) {
	for _, state := range []string{"balanced", "healthy"} {
		onBothKinds(t, state+" cluster", func(t *testing.T, c *clustertest.Cluster, o operator) {
			wait := []string{"cluster", "wait", "--for", state, "--timeout"}
			o.run(append(wait, "1m")...)

			// The map of node-1 still shows a perfect cluster.
			c.Kill("node-2")
			c.Kill("node-3")
			o.refused("unhealthy", append(wait, "10s")...)

			c.Kill("node-1")
			for _, id := range []string{"node-1", "node-2", "node-3"} {
				c.Restart(id)
			}
			o.run(append(wait, "1m")...)
			for _, ck := range c.Nodes() {
				if !ck.HoldsLease() {
					t.Errorf("the wait has ended, but %s holds no lease", ck.GetMyNodeID())
				}
			}
		})
	}
}

func TestBalancedWaitsForTheVerdictOnASilentNode(t *testing.T) {
	onBothKinds(t, "a node", func(t *testing.T, c *clustertest.Cluster, o operator) {
		c.Add("node-4") // the other nodes must have a vote to spare
		o.says("cluster wait --nodes 4 --for balanced --timeout 1m")
		silent := "node-3"
		if c.Leader() == silent {
			silent = "node-2"
		}
		c.PowerOff(silent)
		o.says("cluster wait --for balanced --timeout 1h")
		for _, p := range c.Map().Partitions {
			if members := strings.Join(clustertest.Nodes(p.Members), " "); strings.Contains(members, silent) {
				t.Errorf("the wait has ended, but %s is on %s", p.ID, members)
			}
		}
		// A node that has been replaced holds nothing back.
		o.says("migration pause")
		o.says("cluster wait --for balanced --timeout 5s")
	})
}

func TestBalancedWaitsForWhatAPauseHoldsBack(t *testing.T) {
	for name, change := range map[string]func(*clustertest.Cluster, operator){
		"a drain":  func(_ *clustertest.Cluster, o operator) { o.says("node drain node-3") },
		"a weight": func(_ *clustertest.Cluster, o operator) { o.says("node weight node-3 10") },
		"a join":   func(c *clustertest.Cluster, _ operator) { c.Add("node-4") },
	} {
		onBothKinds(t, name, func(_ *testing.T, c *clustertest.Cluster, o operator) {
			o.says("cluster wait --for balanced --timeout 1m")
			o.says("migration pause")
			o.says("cluster wait --for balanced --timeout 5s")
			change(c, o)
			o.refused("kvctl migration resume", "cluster", "wait", "--for", "balanced", "--timeout", "5s")
			o.says("migration resume")
			o.says("cluster wait --for balanced --timeout 1m")
		})
	}
}

// Its partitions are served meanwhile, because their replicas confirm each read.
func TestHealthyWaitsForTheLeaseOfEachNode(t *testing.T) {
	onBothKinds(t, "slow links", func(_ *testing.T, c *clustertest.Cluster, o operator) {
		o.says("cluster wait --timeout 1m")
		// A renewal takes two round trips, or 400 ms, which keeps all sessions open. On the fast
		// clock of node-3, its lease of one second has always expired by then.
		c.Clock("node-3").SetRate(3)
		for _, from := range c.IDs() {
			for _, to := range c.IDs() {
				c.SetDelay(from, to, 100*time.Millisecond)
			}
		}
		<-time.After(5 * time.Second)
		o.refused("node-3 holds no lease", "cluster", "wait", "--timeout", "10s")
	})
}

// answers are the successive status responses of a node. The last one is
// repeated.
type answers struct {
	bodies []string
	asked  int
}

func (a *answers) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body := `{"holds_lease": true}`
	if req.URL.Path == "/partitions/stats" {
		body = a.bodies[min(a.asked, len(a.bodies)-1)]
		a.asked++
	}
	io.WriteString(w, body)
}

// A cluster counts as balanced only after it has stayed so for a while. The
// planner may need that long to start the next moves.
func TestBalancedMustLast(t *testing.T) {
	for _, test := range []struct {
		moving []int
		asked  int
	}{
		{[]int{0}, 4},
		{[]int{0, 0, 0, 5, 3, 0}, 9},
	} {
		t.Run(fmt.Sprint(test.moving), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var node answers
				for _, n := range test.moving {
					node.bodies = append(node.bodies, fmt.Sprintf(`{"partitions": 16, "moving": %d}`, n))
				}
				if got := kvctlRun(t, "", "--endpoints", serve(t, node.ServeHTTP), "cluster", "wait", "--for", "balanced"); got.code != session.ExitOK {
					t.Fatalf("%+v", got)
				}
				if node.asked != test.asked {
					t.Errorf("the node got %d requests, want %d", node.asked, test.asked)
				}
			})
		})
	}
}
