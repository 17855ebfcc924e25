//go:build race

package memnet

import "runtime"

// All timers of a synctest bubble share one context of the race detector, which crashes if two threads
// run expired timers at once (golang.org/issue/78156). It finds races with one thread too.
func init() { runtime.GOMAXPROCS(1) }
