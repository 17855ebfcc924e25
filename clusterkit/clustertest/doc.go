// Package clustertest runs whole clusters inside one test. The nodes are real clusterkit nodes
// with directories on disk. The test controls their network, their clocks and their power.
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
// [Config.Prepare] adds hooks to each node, and [Config.Open] runs a whole application on it.
// Package [github.com/skshohagmiah/clusterkit/kvstore/kvtest] does that for the key-value store.
//
// # Time
//
// Inside a bubble of [testing/synctest], as above, time is virtual: it jumps forward
// whenever all goroutines wait. A failover that takes seconds costs the test a few
// milliseconds, and a busy machine cannot make it fail.
//
// The rules of a bubble apply to the application too. Its connections should use the
// in-memory network, which [Config.Options] receives as Options.Network. Virtual time does
// not make a test deterministic: goroutines still run in any order, and Raft chooses
// its election timeouts at random.
//
// Outside a bubble, the same test runs in real time.
//
// # Faults
//
// Each direction of each link has its own faults, which last until [Cluster.Heal].
// [Cluster.Cut], [Cluster.CutOneWay] and [Cluster.Isolate] hold traffic back like a broken cable.
// [Cluster.SetDelay] and [Cluster.Stall] make it late, and [Cluster.ClosePorts] is a firewall.
// [Cluster.RoundTrips] counts how often an operation waits for another node.
//
// [Cluster.Kill] works like kill -9, and [Cluster.PowerOff] like a power failure. [Cluster.Pause]
// looks like a SIGSTOP to the other nodes. [Cluster.Wipe] simulates a lost disk, and
// [Cluster.Clock] gives access to the clock of a node. [Cluster.Disk] and [Cluster.Skip] affect
// only a node that runs the store.
//
// Three faults are not simulated. The code of a paused or killed node does not stop in the middle,
// so a running hook continues. A power failure loses only what the store has not synced of its log
// and its larger values. And a connection that stays open loses no message.
package clustertest
