package main

import (
	"runtime/debug"
	"syscall"
)

// abortOnCrash makes panics and fatal errors end the process with SIGABRT. By default, Go
// exits with status 2, which is exitUsage and tells a service manager not to restart the
// node. A core dump contains the token and delays the failover, so it must be asked for.
func abortOnCrash(dumpCore bool) {
	debug.SetTraceback("crash")
	if !dumpCore {
		_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{}) // lowering a limit is always allowed
	}
}
