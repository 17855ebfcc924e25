// Package memory manages the memory of a node: its limit, its budget, memory outside Go's heap, and long
// copies.
package memory

import (
	"io/fs"
	"os"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// Limits describes the memory of a process, in bytes. A figure of 0 is unknown.
type Limits struct {
	// Hard is the memory of the machine, or a lower limit at which the kernel kills the process.
	Hard int64
	// Usable is Hard, or a lower limit at which the kernel throttles the process, such as
	// MemoryHigh of systemd.
	Usable int64
	// owner says whose limit Usable is.
	owner owner
}

// owner is what a limit applies to.
type owner int

const (
	wholeMachine owner = iota
	// sharedGroup is a cgroup that may contain other programs, such as a slice of systemd.
	sharedGroup
	// ownGroup is the container or the systemd unit of the process.
	ownGroup
)

// ReadLimits returns the limits of this process.
func ReadLimits() Limits {
	machine, _ := memlimit.FromSystem() // 0 means unknown
	return readLimits(os.DirFS("/"), int64(machine))
}

// readLimits combines the memory of the machine with the cgroups in a root file system.
func readLimits(root fs.FS, machine int64) Limits {
	l := Limits{Hard: machine, Usable: machine}
	// The innermost group wins among equal limits. A Kubernetes pod with one container has the
	// same limit as that container, which is the process's own.
	for _, g := range cgroupsOf(root) {
		l.Hard = lowest(l.Hard, g.hard)
		if usable := lowest(l.Usable, g.hard, g.high); usable != l.Usable {
			l.Usable = usable
			l.owner = g.owner
		}
	}
	return l
}

// lowest returns the lowest of the limits. 0 stands for no limit.
func lowest(limits ...int64) (low int64) {
	for _, limit := range limits {
		if limit > 0 && (low == 0 || limit < low) {
			low = limit
		}
	}
	return low
}

// Contained reports whether a cgroup gives the process less memory than the machine has.
func (l Limits) Contained() bool { return l.owner != wholeMachine }

// SharedBudget returns the budget of a node that shares its memory with other work.
func (l Limits) SharedBudget() Budget { return max(Budget(l.Usable/sharedPart), MinBudget) }

// ProcessBudget returns the budget of a node that is a process of its own. That is the whole limit
// of its container or systemd unit, even below [MinBudget], or else [Limits.SharedBudget].
func (l Limits) ProcessBudget() Budget {
	if l.owner == ownGroup {
		return Budget(l.Usable)
	}
	return l.SharedBudget()
}
