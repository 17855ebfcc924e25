package keys

import (
	"os"
	"os/exec"
	"syscall"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// clock includes the time for which the machine sleeps.
const clock = unix.CLOCK_BOOTTIME

// executable returns this program, even if an upgrade has replaced its file in the meantime.
func executable() (string, error) {
	if path, err := exec.LookPath("/proc/self/exe"); err == nil {
		return path, nil
	}
	return exec.LookPath(os.Args[0])
}

func adoptOrphans() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) }

func dieWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// processTable returns nothing if /proc is missing, or has the IDs of another namespace.
func processTable() (table []processEntry) {
	if self, err := procfs.Self(); err != nil || self.PID != os.Getpid() {
		return nil
	}
	all, _ := procfs.AllProcs()
	for _, p := range all {
		if s, err := p.Stat(); err == nil {
			table = append(table, processEntry{process{s.PID, s.Starttime}, s.PPID, s.State == "Z" && s.NumThreads <= 1})
		}
	}
	return table
}
