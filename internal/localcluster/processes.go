package localcluster

import (
	"syscall"
	"time"
)

// processes are the servers of another store.
type processes []*process

// PIDs returns the process IDs of all servers.
func (all processes) PIDs() []int {
	var pids []int
	for _, p := range all {
		pids = append(pids, p.pid())
	}
	return pids
}

// Close kills the servers and waits until they have ended. Data and logs are kept.
func (all processes) Close() {
	for _, p := range all {
		if p.running() {
			// The process group includes children, such as one that rewrites the log of Valkey.
			_ = syscall.Kill(-p.pid(), syscall.SIGKILL)
		}
	}
	for _, p := range all {
		select {
		case <-p.done:
		case <-time.After(endsWithin):
		}
	}
}
