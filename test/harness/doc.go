// Package harness adapts package localcluster to the system tests and benchmarks, and talks to the nodes.
// Its functions fail the test after an error, and remove what they started when the test ends. They skip
// a test through package need if this machine lacks what the options ask for.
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
package harness
