// Package storetest runs real cores under a scripted control plane, in a [testing/synctest] bubble.
// It is for tests that decide the map themselves, or that look inside a node. Other tests use
// package kvtest, which has the same network and disks, and the real control plane.
//
// A [Control] has the map, so the test decides which node is a primary. Only tests import this
// package, from a package whose name ends in _test.
//
//	func TestMain(m *testing.M) { storetest.Main(m) }
//
//	func TestCountSurvivesAFailover(t *testing.T) {
//		synctest.Test(t, func(t *testing.T) {
//			c := storetest.NewControl(t, 4, "a", "b", "c")
//			nodes := storetest.StartWith(t, c, counter.New, "a", "b", "c")
//			nodes["a"].Set("key", "value")
//			nodes["a"].Kill()
//			c.Depose("a")
//			n, err := nodes["b"].Feature.(*counter.Counter).Count(storetest.Context(t))
//			...
//		})
//	}
//
// A test that needs no [Node.Feature] of its own calls [Start].
//
// Time stands still while a goroutine computes. A write of the log takes a millisecond, so a loop
// of writes lets time pass. A loop of reads needs a pause.
package storetest

import (
	"testing"

	"go.uber.org/goleak"
)

// Main runs the tests of a package, and fails if they leave a goroutine behind.
func Main(m *testing.M) {
	// Badger leaves these behind when it refuses a damaged directory.
	goleak.VerifyTestMain(m,
		goleak.IgnoreTopFunction("github.com/dgraph-io/badger/v4.(*DB).monitorCache"),
		goleak.IgnoreTopFunction("github.com/dgraph-io/badger/v4.(*DB).updateSize"),
		goleak.IgnoreTopFunction("github.com/dgraph-io/badger/v4/y.(*WaterMark).process"),
		goleak.IgnoreTopFunction("github.com/dgraph-io/ristretto/v2/z.(*AllocatorPool).freeupAllocators"))
}
