package clusters_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// largeCluster has the zones a, b and c, and counts the bytes of all pings and their responses.
type largeCluster struct {
	*clustertest.Cluster
	t         *testing.T
	pingBytes atomic.Int64
}

// inLargeCluster runs a test on virtual time. Moves wait for the last node, which shortens the start.
func inLargeCluster(t *testing.T, nodes, partitions int, test func(t *testing.T, c *largeCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &largeCluster{t: t}
		c.Cluster = clustertest.New(t, clustertest.Config{
			Cluster: clusterkit.Config{PartitionCount: partitions},
			Zones:   []string{"a", "b", "c"},
			Timeout: 2 * time.Minute,
			Options: func(o *clusterkit.Options) {
				o.Network = pingCounter{Network: o.Network, bytes: &c.pingBytes}
				o.ReReplicationDelay = time.Minute
				seeds := strings.Split(o.JoinAddr, ",")
				o.JoinAddr = strings.Join(seeds[:min(len(seeds), 3)], ",")
			},
		})
		first := c.Node("node-1")
		if err := first.PauseMoves(t.Context()); err != nil {
			t.Fatal(err)
		}
		for i := len(c.IDs()); i < nodes; i++ {
			c.Add(fmt.Sprint("node-", i+1))
		}
		if err := first.ResumeMoves(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.await("the first placement", 2*time.Minute, func(m *clusterkit.Map) bool { return len(m.Nodes) == nodes && isSettled(m) })
		<-time.After(5 * time.Second) // a new node takes no role at first
		test(t, c)
	})
}

func isSettled(m *clusterkit.Map) bool {
	return !slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool {
		return len(p.InSync) != len(p.Desired) || len(p.Members) != len(p.Desired) || p.Primary != p.Desired[0] ||
			slices.ContainsFunc(p.Members, func(member clusterkit.Member) bool { return !slices.Contains(p.Desired, member.Node) })
	})
}

// await returns how long it has taken until the newest map met a condition.
func (c *largeCluster) await(what string, timeout time.Duration, condition func(*clusterkit.Map) bool) time.Duration {
	c.t.Helper()
	began := time.Now()
	for !condition(c.Map()) {
		if time.Since(began) > timeout {
			c.t.Fatalf("waited %v for %s; these nodes are down: %v", timeout, what, down(c.Map()))
		}
		<-time.After(100 * time.Millisecond)
	}
	return time.Since(began)
}

func down(m *clusterkit.Map) (ids []string) {
	for _, n := range m.Nodes {
		if !n.Alive {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func (c *largeCluster) zone(name string) (ids []string) {
	for _, n := range c.Map().Nodes {
		if n.Zone == name {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// pingRate returns the bytes per second of all pings during the next seconds.
func (c *largeCluster) pingRate(seconds int) float64 {
	before := c.pingBytes.Load()
	<-time.After(time.Duration(seconds) * time.Second)
	return float64(c.pingBytes.Load()-before) / float64(seconds)
}

// cutZones cuts the two zones without the Raft leader apart, so that all nodes can still renew their
// sessions. It returns how long it takes until exactly one of them is out.
func (c *largeCluster) cutZones() time.Duration {
	c.t.Helper()
	leaders := c.Map().Node(c.Leader()).Zone
	zones := slices.DeleteFunc([]string{"a", "b", "c"}, func(zone string) bool { return zone == leaders })
	a, b := c.zone(zones[0]), c.zone(zones[1])
	for _, one := range a {
		for _, other := range b {
			c.Cut(one, other)
		}
	}
	return c.await("one zone to be out", 10*time.Second, func(m *clusterkit.Map) bool {
		return m.Health().Unavailable == 0 && (slices.Equal(down(m), a) || slices.Equal(down(m), b))
	})
}

// awaitRecovery returns how long it has taken until all nodes had their replicas again. It also waits until the
// votes are spread over the zones, or the failure of one could take the quorum.
func (c *largeCluster) awaitRecovery() time.Duration {
	c.t.Helper()
	took := c.await("the recovery", 2*time.Minute, func(m *clusterkit.Map) bool { return len(down(m)) == 0 && isSettled(m) })
	c.WaitReady()
	return took
}

// pair returns two nodes without votes that share a partition, or that share none.
func (c *largeCluster) pair(sharePartition bool) (a, b string) {
	m := c.Map()
	others := slices.DeleteFunc(c.IDs(), func(id string) bool { return votes(c.Node("node-1"), m.Node(id).RaftID) })
	for _, a := range others {
		for _, b := range others {
			shares := slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool {
				return slices.Contains(p.Desired, a) && slices.Contains(p.Desired, b)
			})
			if a != b && shares == sharePartition {
				return a, b
			}
		}
	}
	c.t.Fatal("there is no such pair")
	return "", ""
}

func (c *largeCluster) awaitOneOut(timeout time.Duration, either ...string) {
	c.t.Helper()
	c.await("one end to be out", timeout, func(m *clusterkit.Map) bool {
		return len(down(m)) == 1 && slices.Contains(either, down(m)[0])
	})
}

// wantSameSessions fails the test if a session begins or ends during some time.
func (c *largeCluster) wantSameSessions(d time.Duration) {
	c.t.Helper()
	before := c.Map()
	<-time.After(d)
	for _, n := range c.Map().Nodes {
		if was := before.Node(n.ID); n.Alive != was.Alive || n.Incarnation != was.Incarnation {
			c.t.Errorf("the session of %s has changed", n.ID)
		}
	}
}

// pingCounter counts the traffic of the connections for pings that a node opens.
type pingCounter struct {
	clusterkit.Network
	bytes *atomic.Int64
}

func (n pingCounter) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := n.Network.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &countedConn{Conn: conn, bytes: n.bytes}, nil
}

type countedConn struct {
	net.Conn
	bytes      *atomic.Int64
	isForPings atomic.Bool
}

func (c *countedConn) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte("POST /links ")) {
		c.isForPings.Store(true)
	}
	return c.count(c.Conn.Write(p))
}

func (c *countedConn) Read(p []byte) (int, error) { return c.count(c.Conn.Read(p)) }

func (c *countedConn) count(n int, err error) (int, error) {
	if c.isForPings.Load() {
		c.bytes.Add(int64(n))
	}
	return n, err
}

func TestPingsGrowLinearlyWithTheNodes(t *testing.T) {
	need.FullSpeed(t)
	perNode := map[int]float64{}
	for _, nodes := range []int{18, 36} {
		inLargeCluster(t, nodes, nodes, func(_ *testing.T, c *largeCluster) { perNode[nodes] = c.pingRate(3) / float64(nodes) })
	}
	if perNode[18] == 0 || perNode[36] > 1.3*perNode[18] {
		t.Errorf("by the size of the cluster, a node sends these bytes per second: %v", perNode)
	}
}

func TestZoneFaultsInALargeCluster(t *testing.T) {
	need.FullSpeed(t)
	inLargeCluster(t, 30, 32, func(t *testing.T, c *largeCluster) {
		idle := c.pingRate(3)
		wantFewPings := func(fault string) {
			if rate := c.pingRate(5); rate > 3*idle {
				t.Errorf("%s, pings take %.0f bytes per second, and otherwise %.0f", fault, rate, idle)
			}
		}
		if took := c.cutZones(); took > 6*time.Second {
			t.Errorf("a zone is out after %v", took)
		}
		wantFewPings("with two zones cut apart")
		c.wantSameSessions(70 * time.Second) // beyond the re-replication, which changes the neighbors
		c.Heal()
		c.awaitRecovery()

		failed := c.zone("c")
		c.PowerOff(failed...)
		wantFewPings("with a zone down")
		if m := c.Map(); !slices.Equal(down(m), failed) || m.Health().Unavailable > 0 {
			t.Errorf("%v are down, and %d partitions are unavailable", down(m), m.Health().Unavailable)
		}
	})
}

func TestOneBadLinkInALargeCluster(t *testing.T) {
	need.FullSpeed(t)
	inLargeCluster(t, 24, 16, func(t *testing.T, c *largeCluster) {
		a, b := c.pair(true)
		c.Cut(a, b)
		c.awaitOneOut(6*time.Second, a, b)
		for _, ck := range c.Nodes() {
			if warnings := strings.Join(control.Of(ck).ClusterWarnings(), "\n"); !strings.Contains(warnings, "the network is cut") {
				t.Errorf("the warnings of %s are %q", ck.GetMyNodeID(), warnings)
			}
		}
		c.Heal()
		c.awaitRecovery()

		// These two ping each other only during visits. A dial that hangs begins one.
		a, b = c.pair(false)
		c.Cut(a, b)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.Node(a).DialContext(ctx, "tcp", b+":8080"); err == nil {
			t.Fatal("the link works")
		}
		c.awaitOneOut(6*time.Second, a, b)
		c.wantSameSessions(20 * time.Second)
		c.Heal()
		c.awaitRecovery()

		c.CutOneWay(b, a)
		c.awaitOneOut(30*time.Second, a, b)
		c.Heal()
		c.awaitRecovery()
	})
}

func TestAllNodesOfALargeClusterLearnOfASlowOne(t *testing.T) {
	need.FullSpeed(t)
	inLargeCluster(t, 24, 16, func(t *testing.T, c *largeCluster) {
		slow, _ := c.pair(true)
		for _, id := range c.IDs() {
			if id != slow {
				c.SetDelay(slow, id, 100*time.Millisecond)
			}
		}
		allKnow := func(want ...string) func() error {
			return await.Check(func() bool {
				return !slices.ContainsFunc(c.Nodes(), func(ck *clusterkit.ClusterKit) bool { return !slices.Equal(ck.SlowNodes(), want) })
			})
		}
		await.Within(t, 10*time.Second, "the verdict", allKnow(slow))
		c.Heal()
		await.Within(t, 20*time.Second, "its end", allKnow())
	})
}
