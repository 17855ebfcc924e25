package keys

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// clock includes the time for which the machine sleeps.
const clock = unix.CLOCK_MONOTONIC

func executable() (string, error) { return os.Executable() }

// adoptOrphans does nothing, because macOS gives all orphans to launchd.
func adoptOrphans() {}

// dieWithParent returns nil, because macOS has no such attribute.
func dieWithParent() *syscall.SysProcAttr { return nil }

func processTable() (table []processEntry) {
	const zombie = 5 // SZOMB
	all, _ := unix.SysctlKinfoProcSlice("kern.proc.all")
	for _, p := range all {
		table = append(table, processEntry{process{int(p.Proc.P_pid), uint64(p.Proc.P_starttime.Nano())}, int(p.Eproc.Ppid), p.Proc.P_stat == zombie})
	}
	return table
}
