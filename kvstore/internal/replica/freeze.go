package replica

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// freezer makes the requests of a node wait before they append to a log. A backup uses it to find a
// moment at which no log of the cluster grows.
//
// Safety does not depend on it. A freeze ends by itself, and the engine appends no-ops regardless. So the
// backup checks that each log has the same end before and after that moment.
type freezer struct {
	// frozen changes only under mu. Requests read it without mu.
	frozen atomic.Bool

	mu sync.Mutex
	// timeout ends the current freeze.
	timeout *time.Timer
	waiting []*task.Task
}

// Freeze delays the appends of all requests on this node until [Node.Thaw], for at most limit. A request
// that holds the lock of a log at the time still appends, so [Replica.LogEnd] includes its entry.
func (n *Node) Freeze(limit time.Duration) {
	f := &n.freezer
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.frozen.Swap(true) {
		f.timeout.Stop()
	}
	f.timeout = time.AfterFunc(limit, n.Thaw)
}

// Thaw ends the current freeze, if there is one.
func (n *Node) Thaw() {
	f := &n.freezer
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.frozen.Swap(false) {
		return
	}
	f.timeout.Stop()
	for _, t := range f.waiting {
		t.Wake()
	}
	f.waiting = nil
}

// wakeOnThaw reports whether the node is frozen. If so, the task is woken when that ends.
func (f *freezer) wakeOnThaw(t *task.Task) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.frozen.Load() {
		return false
	}
	f.waiting = append(f.waiting, t)
	return true
}

// Lock takes the lock of the log when the node is not frozen. A request that times out stops waiting for that.
func (e *env) Lock() {
	freezer := &e.node.freezer
	e.Replica.Lock()
	for inTime := true; inTime && freezer.frozen.Load(); {
		e.Unlock()
		if freezer.wakeOnThaw(e.task) {
			inTime = e.Sleep()
		}
		e.Replica.Lock()
	}
}
