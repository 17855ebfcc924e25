// Package memory finds out how much memory a process may use, and divides the budget of a node.
package memory

import "github.com/KimMachineGun/automemlimit/memlimit"

// Limit returns the memory of the container, or else of the machine. It returns 0 if that is unknown.
func Limit() (bytes int64, contained bool) {
	machine, _ := memlimit.FromSystem() // 0 means unknown
	container, err := memlimit.FromCgroup()
	if err == nil && (machine == 0 || container < machine) {
		return int64(container), true
	}
	return int64(machine), false
}
