// Package harness starts real processes for the system tests and benchmarks, and talks to them.
// Its functions fail the test after an error, and remove what they started when the test ends.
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
// [StartCluster] starts the usual cluster. [StartSecure] adds TLS and users, [StartWired] a network
// that a test can cut, [NewSlowDisks] disks that it can delay, and [StartFaultable] all faults of the
// load tester. [StartApps] runs applications of the library instead of kvnode.
package harness
