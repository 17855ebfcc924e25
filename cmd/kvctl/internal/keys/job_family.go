//go:build linux || darwin

package keys

import (
	"os"
	"syscall"
)

// process identifies a process. The start time tells it from a later one with the same ID.
type process struct {
	id    int
	start uint64
}

// processEntry is a row of the system's process table.
type processEntry struct {
	process
	parent int
	zombie bool
}

// family is the descendants that this process gets after [newFamily].
type family struct {
	// known is true for members, and false for earlier descendants.
	known      map[process]bool
	terminated map[int]bool
}

func newFamily() *family {
	adoptOrphans()
	f := &family{known: map[process]bool{}, terminated: map[int]bool{}}
	for _, p := range f.members() {
		f.known[p] = false
	}
	return f
}

// members returns the members that are alive.
func (f *family) members() (alive []process) {
	var queue []processEntry
	self, children := os.Getpid(), map[int][]processEntry{}
	for _, e := range processTable() {
		if member, known := f.known[e.process]; member || !known && e.parent == self {
			queue = append(queue, e)
		} else if !known {
			children[e.parent] = append(children[e.parent], e)
		}
	}
	for len(queue) > 0 {
		e := queue[0]
		queue = append(queue[1:], children[e.id]...)
		if f.known[e.process] = true; !e.zombie {
			alive = append(alive, e.process)
		}
	}
	return alive
}

// terminate sends SIGTERM to a process once, and resumes it if it is suspended.
func (f *family) terminate(id int) {
	if !f.terminated[id] {
		f.terminated[id] = true
		_ = syscall.Kill(id, syscall.SIGTERM)
		_ = syscall.Kill(id, syscall.SIGCONT)
	}
}

// kill sends SIGKILL to all members, and reports whether there were any. Processes of other
// users refuse signals, so the caller has to wait for them.
func (f *family) kill() bool {
	members := f.members()
	for _, p := range members {
		_ = syscall.Kill(p.id, syscall.SIGKILL)
	}
	return len(members) > 0
}
