// Package machine is what a node uses of its computer: the clocks, the disk, the network and Go's runtime.
// Package clustertest replaces the clocks and the disk, to move time and to lose what was not synced.
package machine

import "github.com/skshohagmiah/clusterkit/internal/durablefs"

// Machine has the disk and the clocks of one node. The zero value is the real machine.
type Machine struct {
	disk   durablefs.FS
	clocks Clocks
	world  World
}

// World is a group of machines that one process simulates. They run the nodes of one cluster, and
// share the variables of the process.
type World interface {
	// Claim reserves a variable of the process until the world ends. It waits while an unrelated
	// world has reserved it.
	Claim(variable any)
}

// New returns a machine with these parts. A part that is nil is the real one.
func New(disk durablefs.FS, clocks Clocks) Machine { return Machine{disk: disk, clocks: clocks} }

// Disk returns the file system for the log and for large values.
func (m Machine) Disk() durablefs.FS {
	if m.disk == nil {
		return durablefs.OS
	}
	return m.disk
}

// Clocks returns the clocks from which the cluster's clock is set.
func (m Machine) Clocks() Clocks {
	if m.clocks == nil {
		return systemClocks{}
	}
	return m.clocks
}

// In returns the same machine as a part of a world.
func (m Machine) In(w World) Machine {
	m.world = w
	return m
}

// World returns the world of the machine, or nil if the machine has the process to itself.
func (m Machine) World() World { return m.world }
