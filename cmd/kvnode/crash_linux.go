package main

import (
	"os"

	"golang.org/x/sys/unix"
)

// init forbids core dumps, unless the operator has asked for them. RLIMIT_CORE is not enough:
// Linux ignores it if core_pattern names a program, such as systemd-coredump or apport.
//
// The companion has the token too. It never gets past the first line of main, so this runs before.
//
// As a side effect, only root can attach a debugger, or read the memory, the environment and the
// open files in /proc/PID.
func init() {
	if !wantsCoreDump() {
		_ = unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0) // fails only for another value
	}
}

// wantsCoreDump reports whether GOTRACEBACK asks for core dumps, and the hard limit allows them.
// The systemd service sets the variable only to get SIGABRT, and says so with LimitCORE=0.
func wantsCoreDump() bool {
	if os.Getenv("GOTRACEBACK") != "crash" { //nolint:forbidigo // this runs before main
		return false
	}
	var limit unix.Rlimit
	err := unix.Getrlimit(unix.RLIMIT_CORE, &limit)
	return err == nil && limit.Max > 0
}
