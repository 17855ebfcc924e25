package memnet

import (
	"sync"
	"testing"
	"time"
)

// lingering is how long a goroutine may sleep after the network has ended. Those of net/http and
// go-redis do, and so does a dial on a slow link.
const lingering = time.Minute

// lingers has the context of each test that will wait for such goroutines.
var lingers sync.Map

// ForTest returns a network whose hosts are killed at the end of the test.
//
// The time of a synctest bubble stops when its test returns, and a goroutine that still sleeps then
// causes a panic. So in a bubble, the test's first network lets some time pass at the very end.
func ForTest(tb testing.TB) *Network {
	test := tb.Context()
	if _, second := lingers.LoadOrStore(test, true); !second {
		tb.Cleanup(func() {
			lingers.Delete(test)
			if InBubble() {
				<-time.After(lingering)
			}
		})
	}
	n := New()
	tb.Cleanup(n.KillAll)
	return n
}

// InBubble reports whether the caller runs on virtual time. Only there does time.Now lack a
// monotonic reading.
func InBubble() bool {
	now := time.Now()
	return now.String() == now.Round(0).String()
}
