package clustertest

import (
	"strings"
	"sync"
	"sync/atomic"
)

// world implements machine.World for the nodes of a cluster. Parallel tests that use the same
// variable, such as an App of package objects, take turns.
type world struct{ cluster *Cluster }

// claims has a *claim for each variable that a cluster has reserved.
var claims sync.Map

type claim struct {
	// turn is a mutex, because a channel cannot connect two bubbles.
	turn sync.Mutex
	// test is the name of the test that holds turn, or nil.
	test atomic.Pointer[string]
}

func (w world) Claim(variable any) {
	found, _ := claims.LoadOrStore(variable, new(claim))
	c := found.(*claim)
	test := w.cluster.tb.Name()
	if holder := c.test.Load(); holder != nil && strings.HasPrefix(test+"/", *holder+"/") {
		return // a test must not wait for itself or for its parent
	}
	c.turn.Lock()
	c.test.Store(&test)
	w.cluster.claimed = append(w.cluster.claimed, c)
}

func (c *claim) release() {
	c.test.Store(nil)
	c.turn.Unlock()
}
