package machine

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// SetNiceness sets the CPU priority of this process, as nice(1) does, or does nothing without the permission.
// Linux has one for each thread. Threads and processes that start later inherit it.
func SetNiceness(niceness int) {
	threads, _ := os.ReadDir("/proc/self/task")
	for _, t := range threads {
		if id, err := strconv.Atoi(t.Name()); err == nil {
			_ = unix.Setpriority(unix.PRIO_PROCESS, id, niceness)
		}
	}
}
