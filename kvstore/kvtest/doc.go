// Package kvtest runs real nodes of the store inside one test, on virtual time. Use it to test a
// program that is a client of the store, embeds it, or builds on package objects.
//
//	func TestAJobReturns(t *testing.T) {
//		synctest.Test(t, func(t *testing.T) {
//			c := kvtest.New(t, kvtest.Config{Open: app.Open})
//			job, err := take.Call(t.Context(), "mail", "10m")
//			c.Kill(c.WaitPrimary("object/queue/mail"))
//			c.Advance(10 * time.Minute)
//			...
//		})
//	}
//
// A [Cluster] is a [clustertest.Cluster] with a [kvstore.Store] on each node, so it has the same
// faults and waits. docs/store/testing.md in the repository has complete examples.
//
// # The application
//
// [Config.Open] opens the store of each node. Pass the function with which the program opens its
// store and adds its routes. All nodes can share one App of package objects. A call from the test
// goes through a running node, and a call with the context of a handler goes through the node of
// that handler. Parallel tests that share an App take turns.
//
// # Clients
//
// The nodes are on a network in memory, so they need clients that use it: [Cluster.Client],
// [Cluster.Redis], [Cluster.RedisCluster] and [clustertest.Cluster.HTTPClient]. For any other
// client, use [clustertest.Cluster.Dial].
//
// # Time
//
// In a bubble of [testing/synctest], time jumps forward whenever all goroutines wait. So a failover
// takes milliseconds. Outside a bubble, the same test runs in real time.
//
// Each virtual second still has its heartbeats, so a day of them would take minutes.
// [Cluster.Advance] moves only the clock of the store, and takes a few milliseconds for each timer.
package kvtest
