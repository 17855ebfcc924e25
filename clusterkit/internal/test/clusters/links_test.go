package clusters_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// awaitOut waits until the other nodes lead every partition, and have taken one node for down.
func awaitOut(t *testing.T, c *clustertest.Cluster, out func(id string) bool) {
	t.Helper()
	await.Within(t, 10*time.Second, "one node to be out", await.Check(func() bool {
		m := c.Map()
		down := slices.DeleteFunc(slices.Clone(m.Nodes), func(n clusterkit.Node) bool { return n.Alive })
		return len(down) == 1 && out(down[0].ID) && m.Health().Unavailable == 0
	}))
}

// Without ManagedReplication, the end of a session drops the node's copies. A leader that ended all
// other sessions would have the only ones.
func TestALeaderWithClosedPortsEndsNoSession(t *testing.T) {
	inCluster(t, clustertest.Config{Cluster: fourPartitions}, func(t *testing.T, c *clustertest.Cluster) {
		closed, before := c.Leader(), c.Map()
		c.ClosePorts(closed)
		awaitOut(t, c, func(id string) bool { return id == closed })
		for _, n := range c.Map().Nodes {
			if n.Incarnation != before.Node(n.ID).Incarnation {
				t.Errorf("%s has lost its session", n.ID)
			}
		}
	})
}

// The primary of such an application sends each write to all members that are up.
func TestOneEndOfACutLinkCountsAsDown(t *testing.T) {
	inCluster(t, clustertest.Config{Cluster: fourPartitions}, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Leader()
		a := otherThan(c, leader)
		b := otherThan(c, leader, a)
		c.Cut(a, b)
		awaitOut(t, c, func(id string) bool { return id != leader })
		warnings := control.Of(c.Node(leader)).ClusterWarnings()
		if len(warnings) != 1 || !strings.Contains(warnings[0], a) || !strings.Contains(warnings[0], b) {
			t.Errorf("the warnings are %q", warnings)
		}
		c.Heal()
		c.WaitHealthy()
	})
}

func TestAnApplicationMayListenAfterItIsReady(t *testing.T) {
	config := clustertest.Config{Cluster: fourPartitions, Options: func(o *clusterkit.Options) { o.ExternalHTTP = o.NodeID == "node-3" }}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		caller := http.Client{Transport: &http.Transport{DialContext: c.Node("node-1").DialContext}}
		if resp, err := caller.Get("http://node-3:8080/"); err == nil {
			resp.Body.Close()
			t.Fatal("node-3 listens")
		}
		before := c.Map().Version
		<-time.After(15 * time.Second)
		if c.Map().Version != before {
			t.Errorf("roles have changed:\n%s", c.Describe())
		}
	})
}

// A firewall that refuses connections from the start looks like that.
func TestAReplicaThatNeverListensStaysOut(t *testing.T) {
	config := clustertest.Config{Cluster: fourPartitions, Options: func(o *clusterkit.Options) { o.ExternalHTTP = o.NodeID == "node-3" }}
	inManagedCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		if conn, err := c.Node("node-1").DialContext(t.Context(), "tcp", "node-3:8080"); err == nil {
			conn.Close()
			t.Fatal("node-3 listens")
		}
		awaitOut(t, c, func(id string) bool { return id == "node-3" })
	})
}

// No node can renew its lease with such a leader. Raft transfers the leadership only to a follower
// that has all entries, and the renewals keep adding some.
func TestALeaderBehindSlowLinksGivesUpItsRole(t *testing.T) {
	for _, delay := range []time.Duration{200 * time.Millisecond, 240 * time.Millisecond, 300 * time.Millisecond} {
		t.Run(delay.String(), func(t *testing.T) {
			inManagedCluster(t, clustertest.Config{Nodes: 5, Cluster: fourPartitions}, func(t *testing.T, c *clustertest.Cluster) {
				_, others := delayLeader(c, delay)
				lacksLease := func(id string) bool { return !c.Node(id).HoldsLease() }
				await.Within(t, 9*time.Second, "another leader to grant leases", await.Check(func() bool {
					return slices.Contains(others, c.CurrentLeader()) && !slices.ContainsFunc(others, lacksLease)
				}))
			})
		})
	}
}

// The old leader still responds to pings, like a node that is connecting to its successor.
func TestANewLeaderDoesNotWaitForANodeThatIsOut(t *testing.T) {
	inManagedCluster(t, clustertest.Config{Cluster: fourPartitions, Options: withToken}, func(t *testing.T, c *clustertest.Cluster) {
		slow, others := delayLeader(c, 255*time.Millisecond)
		await.Within(t, 9*time.Second, "the slow node to be out, and another leader", await.Check(func() bool {
			return isOut(c.Node(slow)) && slices.Contains(others, c.CurrentLeader())
		}))
		successor := c.Node(c.CurrentLeader())
		await.Within(t, 1800*time.Millisecond, "the old leader's session to end", await.Check(func() bool {
			return !successor.Map().Node(slow).Alive
		}))
	})
}

// delayLeader delays all links of the Raft leader in two steps. After a sudden delay, the leader
// would step down by itself.
func delayLeader(c *clustertest.Cluster, delay time.Duration) (slow string, others []string) {
	<-time.After(5 * time.Second) // a new process takes no role
	slow = c.Leader()
	others = slices.DeleteFunc(c.IDs(), func(id string) bool { return id == slow })
	for _, step := range []time.Duration{delay / 2, delay} {
		for _, other := range others {
			c.SetDelay(slow, other, step)
			c.SetDelay(other, slow, step)
		}
		<-time.After(time.Second)
	}
	return slow, others
}
