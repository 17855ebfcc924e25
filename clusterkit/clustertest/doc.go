// Package clustertest runs whole clusters inside one test. The nodes are real
// clusterkit nodes with directories on disk. They use an in-memory network that can be
// cut, healed and paused, and clocks that can be changed.
//
//	func TestFailover(t *testing.T) {
//		synctest.Test(t, func(t *testing.T) {
//			c := clustertest.New(t, clustertest.Config{})
//			c.WaitHealthy()
//			old := c.WaitPrimary("user:123")
//			c.Kill(old)
//			c.WaitHealthy()
//			t.Log(c.WaitPrimary("user:123"), "has taken over from", old)
//		})
//	}
//
// # The root package
//
// The package github.com/skshohagmiah/clusterkit has its own ClusterKit type. If the
// application imports it, convert with [Root] and its function Wrap:
//
//	c := clustertest.New(t, clustertest.Config{
//		Prepare: clustertest.Root(func(ck *clusterkit.ClusterKit) { ... }),
//	})
//	ck := clusterkit.Wrap(c.Node("node-1"))
//
// # Time
//
// Inside a bubble of [testing/synctest], as above, time is fake: it jumps forward
// whenever all goroutines wait. A failover that takes seconds costs the test a few
// milliseconds, and a busy machine cannot make it fail.
//
// The rules of a bubble apply to the application too. Its connections should use the
// in-memory network, which [Config.Options] receives as Options.Network. Fake time does
// not make a test deterministic: goroutines still run in any order, and Raft chooses
// its election timeouts at random.
//
// Outside a bubble, the same test runs in real time.
//
// # Faults
//
// [Cluster.Cut], [Cluster.CutOneWay] and [Cluster.Isolate] hold traffic back like a
// broken cable, until [Cluster.Heal]. [Cluster.Kill] works like kill -9.
// [Cluster.Pause] looks like a SIGSTOP to the other nodes. [Cluster.Wipe] simulates a
// lost disk, and [Cluster.Clock] gives access to the clock of a node.
//
// Three faults are not possible within one process: stopping the code of a paused or
// killed node in the middle (a running hook continues), a disk that loses data that was
// written but not synced, and a lost message on a connection that stays open.
package clustertest
