// Package harness adapts package localcluster to the system tests and benchmarks, talks to the nodes, and
// fills them with data. Its functions fail the test after an error, and remove what they started when the
// test ends. They skip a test through package need if this machine lacks what the options ask for.
//
//	func TestMain(m *testing.M) {
//		harness.Prepare()
//		goleak.VerifyTestMain(m)
//	}
//
//	func TestAWriteSurvivesAKill(t *testing.T) {
//		ctx := harness.Within(t, time.Minute)
//		c := harness.StartCluster(t, ctx, 3, "PARTITION_COUNT=4")
//		harness.Ctl(t, ctx, c, "set", "key", "value")
//		...
//	}
//
// [StartCluster] starts the usual cluster, and [Start] one with any options. [StartSecure] adds TLS and
// users, [StartWired] a network that a test can cut, and [StartFaultable] the driver for all faults of
// the load tester. [StartApps] runs applications of the library instead of kvnode.
//
// The types in contents_*.go fill a cluster with data of every kind, and check later that it is all there.
// The tests of upgrades use them. Each type remembers what it has written, and encodes as JSON. The archives
// of package golden contain that JSON, so a change must keep its fields and their meaning.
package harness
