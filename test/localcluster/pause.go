package localcluster

import (
	"slices"
	"time"

	"github.com/prometheus/procfs"
)

// stopsWithin is how long a busy machine may take to deliver SIGSTOP.
const stopsWithin = 5 * time.Second

// AwaitStop waits until SIGSTOP has taken effect. Until one thread has taken the signal, the
// others go on. It returns at once on a system without /proc.
func AwaitStop(pid int) {
	deadline := time.Now().Add(stopsWithin)
	for time.Now().Before(deadline) {
		threads, err := procfs.AllThreads(pid)
		if err != nil || slices.ContainsFunc(threads, isStopped) {
			return
		}
		<-time.After(time.Millisecond)
	}
}

func isStopped(thread procfs.Proc) bool {
	stat, err := thread.Stat()
	return err == nil && (stat.State == "T" || stat.State == "t")
}
