package driver

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// niceness is a higher priority than that of ordinary processes.
const niceness = -10

// raisePriority raises the priority of this process and of the nodes that it
// starts. All packets between namespaces pass through this process, so other
// work on the machine would distort the measurements. Without the necessary
// permission, raisePriority does nothing.
func raisePriority() {
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return
	}
	for _, t := range threads {
		// Threads and processes that start later inherit the priority.
		if id, err := strconv.Atoi(t.Name()); err == nil {
			_ = unix.Setpriority(unix.PRIO_PROCESS, id, niceness)
		}
	}
}
