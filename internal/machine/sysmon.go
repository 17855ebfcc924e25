package machine

import (
	"runtime"
	"sync/atomic"
)

// [QuietSysmon] keeps the monitor thread of Go's runtime from waking up for every request.
//
// The monitor polls for goroutines that block in system calls. It begins with an interval of 20 µs, and
// backs off to 10 ms while it finds none. But it begins again each time that the whole process has been
// idle, and a node is idle several times in each commit. These wakeups would take a third of the CPU time
// of a single write.
//
// So one goroutine sleeps in a system call. That occupies a processor of the runtime without using a CPU,
// and the process never appears idle. Only speed depends on this behavior of the runtime.

// occupied is the number of processors that Quiet has added to GOMAXPROCS.
var occupied atomic.Int32

// Processors returns GOMAXPROCS without the processor that [QuietSysmon] occupies.
func Processors() int { return runtime.GOMAXPROCS(0) - int(occupied.Load()) }
