package spawned

import (
	"maps"
	"slices"
	"sync"
)

// owners maps each descendant of a watched call to its watch, and each one of [Detach] to noWatch.
// A goroutine inherits the owner of its parent, like a label that the program cannot replace.
type owners struct {
	mu sync.Mutex
	// byGoroutine is nil while no watch is open.
	byGoroutine map[GoroutineID]watchID
	// While pinned is set, goroutines that exit keep their entries, and are listed in exited.
	pinned bool
	exited []GoroutineID
	// waits has an entry for each watch that collects the places at which its goroutines have waited.
	waits map[watchID][]stack
}

func (o *owners) reset(byGoroutine map[GoroutineID]watchID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.byGoroutine = byGoroutine
	o.waits = map[watchID][]stack{}
}

// assign sets the owner of a goroutine that has no children yet.
func (o *owners) assign(goroutine GoroutineID, owner watchID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byGoroutine != nil {
		o.byGoroutine[goroutine] = owner
	}
}

// update passes the owners on to new goroutines, and forgets those that have exited.
func (o *owners) update(changes TraceGeneration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for parent := range changes.Children {
		if o.byGoroutine[parent] != "" {
			o.passOn(parent, changes.Children)
		}
	}
	for _, wait := range changes.Waits {
		owner := o.byGoroutine[wait.Goroutine]
		if collected, collects := o.waits[owner]; collects {
			o.waits[owner] = append(collected, stack{frames: wait.Stack, complete: true, parked: true})
		}
	}
	o.exited = append(o.exited, changes.Exited...)
	if !o.pinned {
		o.forgetExited()
	}
}

// takeWaits returns where the goroutines of a watch have waited since its last call. The first call
// begins to collect them.
func (o *owners) takeWaits(owner watchID) []stack {
	o.mu.Lock()
	defer o.mu.Unlock()
	collected := o.waits[owner]
	o.waits[owner] = nil
	return collected
}

func (o *owners) stopCollecting(owner watchID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.waits, owner)
}

// passOn gives the owner of a goroutine to its descendants that have none. The lock is held.
func (o *owners) passOn(ancestor GoroutineID, children map[GoroutineID][]GoroutineID) {
	queue := slices.Clone(children[ancestor])
	for len(queue) > 0 {
		goroutine := queue[0]
		queue = queue[1:]
		if o.byGoroutine[goroutine] == "" {
			o.byGoroutine[goroutine] = o.byGoroutine[ancestor]
			queue = append(queue, children[goroutine]...)
		}
	}
}

func (o *owners) forgetExited() {
	for _, goroutine := range o.exited {
		delete(o.byGoroutine, goroutine)
	}
	o.exited = nil
}

// during calls f, and returns the owners of all goroutines that may have been alive meanwhile.
// Calls must not overlap.
func (o *owners) during(f func()) map[GoroutineID]watchID {
	o.mu.Lock()
	o.pinned = true
	o.mu.Unlock()

	f()

	o.mu.Lock()
	defer o.mu.Unlock()
	all := maps.Clone(o.byGoroutine)
	o.pinned = false
	o.forgetExited()
	return all
}
