// Package storetest runs a cluster of real cores in the process of a test. Each [Node] has its own
// directory and serves HTTP on a loopback address. A [Control] replaces the control plane, so the
// test decides which node is a primary. Only tests import this package, from a package whose name
// ends in _test.
//
//	func TestMain(m *testing.M) { storetest.Main(m) }
//
//	func TestCountSurvivesAFailover(t *testing.T) {
//		c := storetest.NewControl(4, "a", "b", "c")
//		nodes := storetest.StartWith(t, c, counter.New, "a", "b", "c")
//		nodes["a"].Set("key", "value")
//		nodes["a"].Kill()
//		c.Depose("a")
//		n, err := nodes["b"].Feature.(*counter.Counter).Count(storetest.Context(t))
//		...
//	}
//
// A test that needs no [Feature] of its own calls [Start].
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
